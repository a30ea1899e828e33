// Slow: the quick run omits this file.
// Needs its own process: it replaces a function of node:fs.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import fs, { appendFileSync, existsSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { MAIN } from '../../../../test/support/paths.ts';
import { freePorts } from '../../../../test/support/ports.ts';
import { sample, wideTest } from '../../../../test/support/seeds.ts';
import { Subprocess } from '../../../../test/support/subprocess.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { skipWithoutPosix } from '../../../../test/support/tools.ts';
import { eventually } from '../../../../test/support/until.ts';
import { DirectoryLock } from '../../../runtimes/host/directory/lock.ts';
import { connect } from '../connect.ts';
import { collectWarnings } from '../kv/warnings.fixture.ts';
import { open } from '../open.ts';
import { listing, MODES, seed } from './directory.fixture.ts';

const POSIX = { skip: skipWithoutPosix() };
const SHARED = { shared: true };
/** Longer than the interval at which a busy node checks its directory. */
const CHECKED_MS = 20;
/** Lets the writes that follow a put end, because they would find the loss before a read does. */
const IDLE_MS = 1_000;

/** If the running store creates or renames a file meanwhile, `rmSync` fails, or returns with files left. */
function remove(path) {
  while (existsSync(path)) rmSync(path, { recursive: true, force: true, maxRetries: 10 });
}

const empty = (directory) => readdirSync(directory).map((name) => remove(join(directory, name)));
/** Unlike `fs.cp`, this also copies sockets. */
const copy = (from, to) => execFileSync('cp', ['-a', `${from}/.`, to]);

/** Each leaves another store, or a copy, in the place of a running store. */
const REPLACEMENTS = {
  'rm -rf DIR': async (directory) => {
    remove(directory);
    await seed(directory, 'new');
  },
  'rm -rf DIR/*': async (directory) => {
    empty(directory);
    await seed(directory, 'new');
  },
  'mv DIR': async (directory) => {
    renameSync(directory, `${directory}.old`);
    await seed(directory, 'new');
  },
  'a copy of DIR': (directory) => {
    copy(directory, `${directory}.copy`);
    remove(directory);
    renameSync(`${directory}.copy`, directory);
  },
  'a copy of DIR/*': (directory) => {
    copy(directory, `${directory}.copy`);
    empty(directory);
    copy(`${directory}.copy`, directory);
  },
};

function isLoss({ message }) {
  assert.match(message, /was deleted, moved or replaced/);
  assert.doesNotMatch(message, /restore|repair|backup/i);
  return true;
}

async function assertSeed(directory, replacement, options = {}) {
  await using store = await open(directory, options);
  assert.equal((await store.get('seed')).valueText, replacement.includes('copy') ? 'old' : 'new');
  assert.equal(await store.get('late'), null);
}

/** A call that is in flight when a client finds another store fails. */
async function readSeed(store) {
  return (await eventually(() => store.get('seed').catch(() => null))).valueText;
}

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

test('a store closes when a file has taken the place of its directory', POSIX, async (t) => {
  const directory = join(temporaryDirectory(t), 'data');
  await using store = await open(directory);
  remove(directory);
  writeFileSync(directory, '');
  await assert.doesNotReject(store.close());
});

test('a store goes on without its lock files', POSIX, async (t) => {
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

wideTest('an idle owner gives way to a new owner', POSIX, async (t) => {
  const warnings = collectWarnings(t);
  const directory = join(temporaryDirectory(t), 'data');
  await using old = await open(directory, SHARED);
  remove(directory);
  await using successor = await open(directory, SHARED);
  await successor.put('seed', 'new');
  isLoss(await eventually(() => warnings.find(({ code }) => code === 'ownerFailed')));
  assert.equal(await readSeed(old), 'new');
});

wideTest('a client that has moved to the new store takes it over without waiting for quiet', POSIX, async (t) => {
  collectWarnings(t);
  const directory = join(temporaryDirectory(t), 'data');
  await using client = await open(directory, SHARED);
  remove(directory);
  await using successor = await open(directory, SHARED);
  await successor.put('seed', 'new');
  await eventually(async () => (await readSeed(client)) === 'new');
  const logging = setInterval(() => appendFileSync(join(directory, 'application.log'), 'line\n'), 50);
  try {
    await successor.close();
    assert.equal(await client.increment('count'), 1);
  } finally {
    clearInterval(logging);
  }
});

wideTest('no client writes into a directory that is half deleted, or creates it again', POSIX, async (t) => {
  collectWarnings(t);
  const directory = join(temporaryDirectory(t), 'data');
  await using _owner = await open(directory, SHARED);
  await using client = await open(directory, SHARED);
  remove(join(directory, 'wal'));
  const failed = sleep(CHECKED_MS).then(() => assert.rejects(client.get('seed'), isLoss));
  await eventually(() => !readdirSync(directory).some((name) => name.startsWith('claim-')));
  const names = readdirSync(directory);
  for (let step = 0; step < 10; step += 1) {
    await sleep(50);
    mkdirSync(join(directory, 'storage', String(step)));
    assert.deepEqual(readdirSync(directory), names);
  }
  remove(directory);
  await failed;
  assert.equal(existsSync(directory), false);
  await seed(directory, 'new');
  assert.equal(await readSeed(client), 'new');
});

for (const how of Object.keys(REPLACEMENTS)) {
  wideTest(`after ${how}, a server exits, says why, and touches nothing`, POSIX, async (t) => {
    const directory = join(temporaryDirectory(t), 'data');
    const at = `127.0.0.1:${(await freePorts(1))[0]}`;
    const flags = ['--data', directory, '--client', at, '--record'];
    await using server = new Subprocess('server').spawn(process.execPath, [MAIN, 'serve', ...flags]);
    await server.line(/serving clients/);
    await using client = connect(at, { timeoutMs: 2_000 });
    await eventually(() => client.put('seed', 'old').catch(() => null));
    await REPLACEMENTS[how](directory);
    const before = listing(directory);
    await assert.rejects(client.put('late', 'lost'), { code: /unavailable|unknownOutcome/ });
    assert.equal(await server.ended, 1);
    isLoss({ message: server.complaints });
    assert.deepEqual(listing(directory), before);
    await assertSeed(directory, how);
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
