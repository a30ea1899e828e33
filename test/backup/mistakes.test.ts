// Needs its own process: it changes the working directory, and silences the warnings of the whole process.
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync } from 'node:fs';
import { after, beforeEach, test } from 'node:test';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { open } from '../../src/exports/coterie.ts';
import { serveMember } from '../../src/store/server/served.fixture.ts';
import { ROOT } from '../support/paths.ts';
import { freePorts } from '../support/ports.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { skipWithoutPosix } from '../support/tools.ts';
import { eventually } from '../support/until.ts';

const QUOTED = '"s3://id:hunter2@bucket/shop"';
const NO_FOLDER = /^(?!.*hunter2).* names no existing folder, and the path of a new one must start with/;
const skip = skipWithoutPosix();

process.removeAllListeners('warning');
after(() => process.chdir(ROOT));
const root = temporaryDirectory();
beforeEach(() => process.chdir(mkdtempSync(`${root}/`)));

/** Runs `backup --follow` until it has a backup. */
function follow(to, { address }, ...flags) {
  const following = Promise.withResolvers();
  const write = async (text) => void (String(text).startsWith('following') && following.resolve('SIGINT'));
  const words = ['backup', to, '--follow', '--endpoints', address, ...flags];
  return runRecorded(words, { write, interrupted: () => following.promise });
}

test('no store or command creates a folder whose path is not clearly local, or prints its credentials', async () => {
  const [port] = await freePorts(1);
  await (await open('./old')).close();
  await using memory = await open(':memory:');
  const refusal = { code: 'invalidArgument', message: NO_FOLDER };
  for (const to of [
    QUOTED,
    '~/b',
    'b2:bucket',
    'backup\r',
    './backup\r',
    '$DIR/b',
    'undefined',
    'my-bucket/shop',
    ' /mnt/b',
    '.b',
  ]) {
    for (const options of [{}, { shared: true }, { name: 'a', cluster: { a: `127.0.0.1:${port}` } }])
      for (const data of ['./new', './old']) await assert.rejects(open(data, { ...options, backup: { to } }), refusal);
    await assert.rejects(memory.backup(to, { keep: 2 }), refusal);
    await assert.rejects(memory.backup(`${to}/`), refusal);
    for (const flags of [['--follow'], ['--take-over'], ['--keep', '3'], ['--every', '1h']]) {
      const { code, stderr } = await runRecorded(['backup', to, ...flags, '--data', './old']);
      assert.match(stderr, NO_FOLDER);
      assert.equal(code, 2);
    }
    for (const flags of [
      ['--data', './new'],
      ['--max-age', '5m'],
    ]) {
      const { code, stderr } = await runRecorded(['restore', to, ...flags]);
      assert.doesNotMatch(stderr, /hunter2/);
      assert.equal(code, 1);
    }
  }
  for (const options of [{ shared: true }, { name: 'a', cluster: { a: `127.0.0.1:${port}` } }]) {
    await using store = await open('./old', options);
    await assert.rejects(store.backup('~/b', { keep: 2 }), refusal);
  }
  assert.deepEqual(readdirSync('.'), ['old']);
});

test('an existing folder of any name works as a backup destination and restore source', { skip }, async () => {
  mkdirSync(QUOTED, { recursive: true });
  for (const key of ['first', 'second']) {
    await using store = await open('./data', { backup: { to: QUOTED } });
    await store.put(key, '');
  }
  for (const flags of [['--max-age', '1h'], ['--check'], ['--data', './restored', '--take-over']]) {
    const { code, stdout, stderr } = await runRecorded(['restore', QUOTED, ...flags]);
    assert.equal(code, 0, stderr);
    assert.doesNotMatch(stdout + stderr, /hunter2/);
  }
  await using restored = await open('./restored');
  assert.notEqual(await restored.get('second'), null);
});

test('backup() creates ./NAME, then continues in NAME, and saves a file under any name', { skip }, async () => {
  await using store = await open(':memory:');
  for (const path of ['./~/b', '~/b']) await store.backup(path, { keep: 2 });
  await store.backup('shop:latest');
  assert.deepEqual([readdirSync('~/b').length, readdirSync('.').sort()], [2, ['shop:latest', '~']]);
});

test('commands suggested in an error use different quotes for paths than for the command', { skip }, async () => {
  mkdirSync('my backup');
  await using store = await open('old', { backup: { to: 'my backup' } });
  await eventually(async () => (await store.status()).backup?.revision);
  await assert.rejects(open('my data', { backup: { to: 'my backup' } }), {
    code: 'directoryEmpty',
    message:
      /'coterie restore "my backup" --data "my data" --take-over'.*'coterie backup "my backup" --data "my data" /,
  });
});

test('backup --follow creates ./NAME, and then continues in NAME', { skip }, async () => {
  await using member = await serveMember();
  for (const to of ['./~/b', '~/b']) assert.deepEqual(await follow(to, member), { code: 0, stdout: '', stderr: '' });
  const once = async (path) => (await runRecorded(['backup', path, '--endpoints', member.address])).code;
  assert.deepEqual([await once('~/b'), await once('shop:latest'), await once('~/c/file')], [0, 0, 1]);
});

test('the option and the flag both refuse a retention that may mean months', async () => {
  const message = /^backup\.keep is '6m'.* 6min .* 180d/;
  await assert.rejects(open('./data', { backup: { to: './b', keep: '6m' } }), { code: 'invalidArgument', message });
  await using member = await serveMember();
  const { code, stderr } = await follow('./b', member, '--keep-for', '6m');
  assert.match(stderr, /--keep-for is '6m'.* 180d/);
  assert.deepEqual([code, readdirSync('.')], [2, []]);
});
