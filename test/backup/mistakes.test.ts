// Needs its own process: it changes the working directory, and listens to the warnings of the whole process.
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync } from 'node:fs';
import { after, beforeEach, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { open } from '../../src/exports/coterie.ts';
import { givenPath } from '../../src/runtimes/host/given-path.ts';
import { toBackupSettings } from '../../src/store/embedded/options/backup-option.ts';
import { serveMember } from '../../src/store/server/served.fixture.ts';
import { ROOT } from '../support/paths.ts';
import { freePorts } from '../support/ports.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { skipWithoutPosix } from '../support/tools.ts';
import { eventually } from '../support/until.ts';

const QUOTED = '"s3://id:hunter2@bucket/shop"';
const skip = skipWithoutPosix();

let warnings = [];
process.removeAllListeners('warning').on('warning', (warning) => warnings.push(warning));
const messagesOf = (code) => warnings.filter((warning) => warning.code === code).map(({ message }) => message);
after(() => process.chdir(ROOT));
const root = temporaryDirectory();
beforeEach(() => {
  process.chdir(mkdtempSync(`${root}/`));
  warnings = [];
});

/** Runs `backup --follow` until it has a backup. */
function follow(to, { address }, ...flags) {
  const following = Promise.withResolvers();
  const write = async (text) => void (String(text).startsWith('following') && following.resolve('SIGINT'));
  const words = ['backup', to, '--follow', '--endpoints', address, ...flags];
  return runRecorded(words, { write, interrupted: () => following.promise });
}

test('a new store and the commands create no mistyped folder, and print no credentials', async () => {
  const [port] = await freePorts(1);
  for (const to of [QUOTED, '~/b', 'b2:bucket', 'backup\r']) {
    for (const options of [{}, { shared: true }, { name: 'a', cluster: { a: `127.0.0.1:${port}` } }]) {
      const refusal = { code: 'invalidArgument', message: /^backup\.to (?!.*hunter2).* names a local folder/ };
      await assert.rejects(open('./data', { ...options, backup: { to } }), refusal);
    }
    for (const [verb, ...flags] of [
      ['backup', '--follow', '--data', './data'],
      ['backup', '--take-over', '--data', './data'],
      ['backup', '--keep', '3', '--data', './data'],
      ['restore', '--data', './data'],
      ['restore', '--max-age', '5m'],
    ]) {
      const { code, stderr } = await runRecorded([verb, to, ...flags]);
      assert.match(stderr, /^(?!.*hunter2).* names a local folder/);
      assert.equal(code, verb === 'backup' ? 2 : 1);
    }
  }
  assert.deepEqual(
    readdirSync('.').filter((name) => name !== 'data'),
    [],
  );
});

test('a store with data backs up to a mistyped folder, warns at each start, and is restored from it', {
  skip,
}, async () => {
  await (await open('./data')).close();
  for (const key of ['first', 'second']) {
    await using store = await open('./data', { backup: { to: QUOTED } });
    await store.put(key, '');
  }
  assert.equal(messagesOf('backupMistyped').length, 2);
  assert.doesNotMatch(warnings.join(), /hunter2/);
  const [recent, intact] = [
    await runRecorded(['restore', QUOTED, '--max-age', '1h']),
    await runRecorded(['restore', QUOTED, '--check']),
  ];
  assert.deepEqual([recent.code, intact.code], [1, 0]);
  for (const { stderr } of [recent, intact]) assert.match(stderr, /^(?!.*hunter2).* names a local folder/);
  assert.equal((await runRecorded(['restore', `./${QUOTED}`, '--max-age', '1h'])).code, 0);
  assert.equal((await runRecorded(['restore', QUOTED, '--data', './restored', '--take-over'])).code, 0);
  await using restored = await open('./restored');
  assert.notEqual(await restored.get('second'), null);
});

test('backup() warns of a mistyped folder, and still saves there', { skip }, async () => {
  await using store = await open(':memory:');
  for (const path of ['./~/a', 'b']) await store.backup(path, { keep: 2 });
  await store.backup('shop:latest');
  await setImmediate();
  assert.deepEqual(messagesOf('backupMistyped'), []);
  for (const path of ['~/b', '~/b', 'b\r']) await store.backup(path, { keep: 2 });
  await store.backup('$DIR/');
  await setImmediate();
  assert.deepEqual(
    messagesOf('backupMistyped').map((message) => message.split(/,| or /)[0]),
    ['starts with ~', 'has a carriage return', 'starts with a variable'].map((why) => `the path of backup() ${why}`),
  );
  assert.deepEqual([readdirSync('~/b').length, readdirSync('b\r').length], [2, 1]);
});

test('the commands of a refusal keep the quotes of a path apart from their own', { skip }, async () => {
  await using store = await open('old', { backup: { to: 'my backup' } });
  await eventually(async () => (await store.status()).backup?.revision);
  await assert.rejects(open('my data', { backup: { to: 'my backup' } }), {
    code: 'directoryEmpty',
    message:
      /'coterie restore "my backup" --data "my data" --take-over'.*'coterie backup "my backup" --data "my data" /,
  });
});

test('backup --follow creates ./NAME, and then continues in NAME with a warning', { skip }, async () => {
  await using member = await serveMember();
  assert.deepEqual(await follow('./~/b', member), { code: 0, stdout: '', stderr: '' });
  const { code, stderr } = await follow('~/b', member);
  assert.match(stderr, /^coterie: warning: the destination starts with ~/);
  assert.equal(code, 0);
  const once = (path) => runRecorded(['backup', path, '--endpoints', member.address]);
  assert.match((await once('~/b')).stderr, /^coterie: warning: PATH starts with ~/);
  assert.deepEqual([(await once('shop:latest')).stderr, (await once('~/c/file')).code], ['', 2]);
});

test('the option and the flag both warn of a retention that may mean months', async () => {
  const given = { options: { to: './backup', keep: '6m' }, env: {}, workingDirectory: process.cwd() };
  assert.equal((await toBackupSettings(given, givenPath('./data'))).keepMs, undefined);
  await setImmediate();
  assert.match(messagesOf('backupNotPruned').join(), /^backup\.keep is '6m'.* 6min .* 180d/);
  await using member = await serveMember();
  assert.match((await follow('./backup', member, '--keep-for', '6m')).stderr, /warning: --keep-for is '6m'.* 180d/);
  assert.equal((await follow('./backup', member, '--keep-for', '6M')).code, 2);
});
