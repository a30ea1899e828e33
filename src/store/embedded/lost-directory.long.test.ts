import assert from 'node:assert/strict';
import { appendFileSync, existsSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { MAIN } from '../../../test/support/paths.ts';
import { freePorts } from '../../../test/support/ports.ts';
import { Subprocess } from '../../../test/support/subprocess.ts';
import { temporaryDirectory } from '../../../test/support/temporary-directory.ts';
import { eventually } from '../../../test/support/until.ts';
import { localClock } from '../client/kv/clock.ts';
import { collectWarnings } from '../client/kv/warnings.fixture.ts';
import { connect } from '../facade/connect.ts';
import { listing, seed } from './directory.fixture.ts';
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
import { Replacement } from './shared/replacement.ts';

/** Mocks the clock of the wait for a directory to stop changing. The client's retries and backoff stay in real time. */
function mockQuietClock(t, now: () => number) {
  const { hasFinished } = Replacement.prototype;
  return t.mock.method(Replacement.prototype, 'hasFinished', function (this: Replacement) {
    const clock = t.mock.method(localClock, 'now', now);
    try {
      return hasFinished.call(this);
    } finally {
      clock.mock.restore();
    }
  });
}

test('an idle owner of a lost directory yields to a new owner', POSIX, async (t) => {
  const warnings = collectWarnings(t);
  const directory = join(temporaryDirectory(t), 'data');
  await using old = await open(directory, SHARED);
  remove(directory);
  await using successor = await open(directory, SHARED);
  await successor.put('seed', 'new');
  isLoss(await eventually(() => warnings.find(({ code }) => code === 'ownerFailed')));
  assert.equal(await readSeed(old), 'new');
});

test(
  'a client that has switched to the new store becomes its owner without waiting for the directory to settle',
  POSIX,
  async (t) => {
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
  },
);

test('no client writes into a directory that is half deleted, or creates it again', POSIX, async (t) => {
  collectWarnings(t);
  const directory = join(temporaryDirectory(t), 'data');
  await using _owner = await open(directory, SHARED);
  await using client = await open(directory, SHARED);
  // Control the clock, because a stall between two steps of the deletion would otherwise look as if the deletion had
  // finished.
  let nowMs = localClock.now();
  const quietClock = mockQuietClock(t, () => nowMs);
  remove(join(directory, 'wal'));
  const failed = sleep(CHECKED_MS).then(() => assert.rejects(client.get('seed'), isLoss));
  await eventually(() => !readdirSync(directory).some((name) => name.startsWith('claim-')));
  const names = readdirSync(directory);
  for (let step = 0; step < 10; step += 1) {
    await sleep(100);
    nowMs += 500;
    await sleep(100);
    mkdirSync(join(directory, 'storage', String(step)));
    assert.deepEqual(readdirSync(directory), names);
  }
  remove(directory);
  quietClock.mock.restore();
  await failed;
  assert.equal(existsSync(directory), false);
  await seed(directory, 'new');
  assert.equal(await readSeed(client), 'new');
});

for (const how of Object.keys(REPLACEMENTS)) {
  test(`after ${how}, a server exits with the reason, and modifies no file`, POSIX, async (t) => {
    const directory = join(temporaryDirectory(t), 'data');
    const at = `127.0.0.1:${(await freePorts(1))[0]}`;
    const flags = ['--data', directory, '--client', at, '--record'];
    await using server = new Subprocess('server').spawn(process.execPath, [MAIN, 'serve', ...flags]);
    await server.line(/serving clients/);
    await using client = connect(at, { timeoutMs: 2_000 });
    await eventually(() => client.put('seed', 'old').catch(() => null));
    await REPLACEMENTS[how](directory);
    const before = listing(directory);
    await sleep(2 * CHECKED_MS);
    await assert.rejects(client.put('late', 'lost'), { code: /unavailable|unknownOutcome/ });
    assert.equal(await server.ended, 1);
    isLoss({ message: server.complaints });
    assert.deepEqual(listing(directory), before);
    await assertSeed(directory, how);
  });
}
