// Slow: the quick run omits this file.
// Needs its own process: it replaces a function of node:fs.
import assert from 'node:assert/strict';
import fs, { readdirSync, renameSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { sample } from '../../../test/support/seeds.ts';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { DirectoryLock } from '../../runtimes/host/directory/lock.ts';
import { collectWarnings } from '../client/kv/warnings.fixture.ts';
import { listing, MODES, seed } from './directory.fixture.ts';
import {
  assertSeed,
  CHECKED_MS,
  isLoss,
  POSIX,
  REPLACEMENTS,
  readSeed,
  remove,
  SHARED,
} from './lost-directory.fixture.ts';
import { open } from './open.ts';

/**
 * Time for the background writes after a put to finish, because they would detect the lost directory before a read
 * does.
 */
const IDLE_MS = 1_000;

const CASES = Object.keys(MODES).flatMap((mode) => Object.keys(REPLACEMENTS).map((how) => [mode, how]));

for (const [mode, how] of sample(CASES, ([mode]) => mode === 'plain')) {
  test(`after ${how}, a ${mode} store closes without touching the new directory`, POSIX, async (t) => {
    collectWarnings(t);
    const directory = join(temporaryDirectory(t), 'data');
    const options = await MODES[mode]();
    await using store = await open(directory, { ...options, keepHistory: '1h' });
    await store.put('seed', 'old');
    await REPLACEMENTS[how](directory);
    const before = listing(directory);
    await store.close();
    assert.deepEqual(listing(directory), before);
    await assertSeed(directory, how, how.includes('copy') ? options : {});
  });
}

for (const [mode, how] of sample(CASES, ([mode, how]) => mode === 'plain' && how === 'rm -rf DIR')) {
  if (mode === 'shared') continue;
  for (const call of ['get', 'put']) {
    test(`after ${how}, a ${call} on a ${mode} store fails and says why`, POSIX, async (t) => {
      collectWarnings(t);
      const directory = join(temporaryDirectory(t), 'data');
      await using store = await open(directory, await MODES[mode]());
      await store.put('seed', 'old');
      await sleep(IDLE_MS);
      await REPLACEMENTS[how](directory);
      const before = listing(directory);
      await sleep(CHECKED_MS);
      await assert.rejects(call === 'get' ? store.get('seed') : store.put('late', 'lost'), isLoss);
      await assert.rejects(store.get('seed'), isLoss);
      await store.close();
      assert.deepEqual(listing(directory), before);
    });
  }
}

test('under fake timers, a get also finds that the directory is gone', POSIX, async (t) => {
  const directory = join(temporaryDirectory(t), 'data');
  await using store = await open(directory);
  await store.put('seed', 'old');
  await sleep(IDLE_MS);
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  await store.get('seed');
  remove(directory);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, CHECKED_MS);
  await assert.rejects(store.get('seed'), isLoss);
});

test('a store whose directory is replaced while it reads its log touches nothing in the new one', POSIX, async (t) => {
  const directory = join(temporaryDirectory(t), 'data');
  await seed(directory, 'old');
  const { readFile } = fs.promises;
  let before = null;
  const slowRead = t.mock.method(fs.promises, 'readFile', async (path, ...rest) => {
    const contents = await readFile(path, ...rest);
    if (!String(path).includes(join(directory, 'wal'))) return contents;
    slowRead.mock.restore();
    syncBuiltinESMExports();
    await REPLACEMENTS['rm -rf DIR'](directory);
    before = listing(directory);
    return contents;
  });
  syncBuiltinESMExports();
  await assert.rejects(open(directory), isLoss);
  assert.deepEqual(listing(directory), before);
  await assertSeed(directory, 'rm -rf DIR');
});

test('an owner whose directory is replaced while its thread starts does not use the new one', POSIX, async (t) => {
  const [directory, other] = ['data', 'other'].map((name) => join(temporaryDirectory(t), name));
  await seed(other, 'new');
  const before = listing(other).map((entry) => entry.replace(other, directory));
  const { take } = DirectoryLock;
  const slowStart = t.mock.method(DirectoryLock, 'take', async (...parameters) => {
    const lock = await take(...parameters);
    remove(directory);
    renameSync(other, directory);
    return lock;
  });
  await assert.rejects(open(directory, SHARED), (error) => error.code === 'directoryUnusable' && isLoss(error));
  slowStart.mock.restore();
  assert.deepEqual(listing(directory), before);
});

test('a store closes when its directory is replaced by a file', POSIX, async (t) => {
  const directory = join(temporaryDirectory(t), 'data');
  await using store = await open(directory);
  remove(directory);
  writeFileSync(directory, '');
  await assert.doesNotReject(store.close());
});

test('a store keeps running after its lock files are deleted', POSIX, async (t) => {
  const directory = temporaryDirectory(t);
  await using store = await open(directory);
  const lockFiles = readdirSync(directory).filter((name) => /^(claim|lock)-/.test(name));
  assert.equal(lockFiles.length, 2);
  for (const name of lockFiles) remove(join(directory, name));
  await sleep(CHECKED_MS);
  assert.equal(await store.increment('count'), 1);
});

for (const how of sample(Object.keys(REPLACEMENTS), (how) => how === 'rm -rf DIR')) {
  test(`after ${how}, the owner and its client move to the new store`, POSIX, async (t) => {
    collectWarnings(t);
    const directory = join(temporaryDirectory(t), 'data');
    await using owner = await open(directory, SHARED);
    await using client = await open(directory, SHARED);
    await client.put('seed', 'old');
    await REPLACEMENTS[how](directory);
    await sleep(CHECKED_MS);
    for (const store of [client, owner]) assert.equal(await readSeed(store), how.includes('copy') ? 'old' : 'new');
    assert.deepEqual([await owner.increment('count'), await client.increment('count')], [1, 2]);
  });
}

test('a store stops when only its storage is deleted', POSIX, async (t) => {
  const directory = join(temporaryDirectory(t), 'data');
  await using store = await open(directory);
  await store.put('early', '');
  remove(join(directory, 'storage'));
  await sleep(2 * CHECKED_MS);
  await assert.rejects(store.put('late', ''), isLoss);
});
