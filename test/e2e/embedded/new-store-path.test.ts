// Needs its own process: it changes the working directory.
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { after, beforeEach, test } from 'node:test';
import { runRecorded } from '../../../src/cli/recorded-terminal.fixture.ts';
import { open } from '../../../src/exports/coterie.ts';
import { ROOT } from '../../support/paths.ts';
import { freePorts } from '../../support/ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { skipWithoutPosix } from '../../support/tools.ts';

const POSIX = { skip: skipWithoutPosix() };
const REFUSAL = /^(?!.*hunter2).*cannot create a store at /;
const REFUSED_PATHS = [
  ...['data\r', 'data/\r', 'da\tta', '"data"', "'data'", '“data”', 'donn\ufffdes', '\ufeffdata'],
  ...[' data', 'data ', 'data /', 'data\u00a0'],
  ...['s3://bucket/data', 's3:/bucket', 'file:./data', 'redis://ann:hunter2@host', '"redis://ann:hunter2@host"'],
  '~/data',
  '.next/standalone/data',
];

after(() => process.chdir(ROOT));
const root = temporaryDirectory();
beforeEach(() => process.chdir(mkdtempSync(`${root}/`)));

async function createStore(directory) {
  await using store = await open(directory);
  await store.put('key', 'kept');
}

test('open() refuses to create a store at a URL, a garbled path or inside .next, and creates nothing', async () => {
  const [port] = await freePorts(1);
  for (const path of REFUSED_PATHS) {
    for (const options of [{}, { shared: true }, { name: 'a', cluster: { a: `127.0.0.1:${port}` } }])
      await assert.rejects(open(path, options), { code: 'directoryUnusable', message: REFUSAL }, path);
  }
  assert.deepEqual(readdirSync('.'), []);
});

test('every command that creates a store refuses the same paths as open()', async () => {
  await createStore('old');
  await runRecorded(['backup', 'file', '--from', 'old']);
  const [port] = await freePorts(1);
  // The command line refuses U+FFFD in any argument.
  for (const path of REFUSED_PATHS.filter((each) => !each.includes('\ufffd'))) {
    // Each server command also has a later error, or is interrupted, so that no server runs if the path check is
    // missing.
    for (const words of [
      ['serve', '--data', path, '--client', 'nowhere'],
      ['etcd', '--data-dir', path, '--initial-cluster-state', 'neither'],
      ['up', '--data', path, '--nodes', '1', '--client-port', String(port)],
      ['restore', 'file', '--data', path],
      ['restore', 'file', '--data', path, '--nodes', '3'],
      ['restore', 'file', '--data-dir', path],
      ['copy', 'old', path],
    ]) {
      const { code, stderr } = await runRecorded(words, { interrupted: async () => 'SIGINT' });
      assert.match(stderr, REFUSAL, `${words}: ${stderr}`);
      assert.equal(code, 1);
    }
  }
  for (const path of ['data\r', 'donn\ufffdes']) {
    const env = { COTERIE_DATA: path, ETCD_DATA_DIR: path, ETCD_INITIAL_CLUSTER_STATE: 'neither' };
    for (const words of [['serve', '--client', 'nowhere'], ['etcd']])
      assert.match((await runRecorded(words, { env })).stderr, REFUSAL);
  }
  assert.deepEqual(readdirSync('.').sort(), ['file', 'old']);
});

test('an existing store opens at any path', POSIX, async () => {
  await createStore('data');
  for (const folder of ['.next', 's3:']) mkdirSync(folder);
  for (const path of ['data\r', '"data"', 'data ', 's3://bucket', '.next/data']) {
    renameSync('data', path);
    for (const shared of [false, true]) {
      await using store = await open(path, { shared });
      assert.equal((await store.get('key')).valueText, 'kept');
    }
    assert.equal((await runRecorded(['get', 'key', '--data', path])).code, 0);
    renameSync(path, 'data');
  }
});

test('ordinary paths are accepted, also below a working directory with a quote', POSIX, async () => {
  mkdirSync("o'brien");
  process.chdir("o'brien");
  for (const path of ['my data', 'données', 'at-14:05', '.next-data', 'a/b', resolve('absolute')])
    await createStore(path);
});

test('a renamed Next.js build folder is refused, but a symlink that leads out of it is accepted', async () => {
  for (const folder of ['build', 'outside']) mkdirSync(folder);
  writeFileSync('build/required-server-files.json', '{}');
  symlinkSync(resolve('outside'), 'build/linked', 'junction');
  await assert.rejects(open('build/standalone/data'), /next build/);
  await createStore('build/linked/data');
});
