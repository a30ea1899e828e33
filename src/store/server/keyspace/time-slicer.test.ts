import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { eventually } from '../../../../test/support/until.ts';
import { setDiskWaitDetector } from '../../../kernel/disk-waits.ts';
import { OverloadedError } from '../../api/calls/errors.ts';
import type { Slices } from '../../machine/mvcc/history-reader.ts';
import { ManualTimers } from '../memory/timers.fixture.ts';
import { realEnvironment } from '../real-environment.ts';
import { TimeSlicer } from './time-slicer.ts';

/** A task with this many slices of ten bytes each. */
function* reading(slices: number, seen: string[] = [], name = ''): Slices<string> {
  for (let slice = 0; slice < slices; slice += 1) {
    seen.push(name);
    yield 10;
  }
  return name;
}

/** Reserves memory, and returns the function that releases it. */
async function hold(slicer: TimeSlicer, bytes: number): Promise<() => void> {
  const { promise: ended, resolve } = Promise.withResolvers<void>();
  await slicer.fetch(bytes, async () => {}, undefined, { ended, bytesOf: () => bytes });
  return resolve;
}

test('tasks share a memory budget, and a task beyond it is rejected', async () => {
  const slicer = new TimeSlicer({ bytesMax: 25, memoryTimeoutMs: 20, environment: realEnvironment });
  const { promise: ended, resolve: end } = Promise.withResolvers<void>();
  assert.equal(
    await slicer.run(reading(9, [], 'large'), undefined, { ended, bytesOf: () => 90 }),
    'large',
    'the oldest may take more',
  );
  await assert.rejects(slicer.run(reading(2)), OverloadedError);
  const waiting = slicer.run(reading(2, [], 'later'));
  end();
  assert.equal(await waiting, 'later', 'memory is released when a result is delivered');
  assert.equal(slicer.bytes, 0);
});

test('each turn of the event loop runs at most one task', async () => {
  const slicer = new TimeSlicer({ environment: realEnvironment });
  const seen: string[] = [];
  const both = [slicer.run(reading(1, seen, 'a')), slicer.run(reading(1, seen, 'b'))];
  for (let before = 0; before < 2; before = seen.length) {
    await setImmediate();
    assert.ok(seen.length <= before + 1);
  }
  assert.deepEqual(await Promise.all(both), ['a', 'b']);
});

test('a task that waits for memory does not time out while earlier tasks keep releasing theirs', async () => {
  const timers = new ManualTimers();
  const environment = { ...realEnvironment, setTimer: timers.setTimer.bind(timers) };
  const slicer = new TimeSlicer({ bytesMax: 25, memoryTimeoutMs: 100, environment });
  const releases = [await hold(slicer, 1), await hold(slicer, 1), await hold(slicer, 25)];
  const waiting = hold(slicer, 10);
  for (const release of releases) {
    timers.advance(90);
    await setImmediate();
    release();
    await setImmediate();
  }
  await waiting;
  assert.deepEqual([slicer.bytes, timers.pending], [10, 0]);
});

test("a finished task's reservation shrinks to its result, and the next task starts at once", async () => {
  const slicer = new TimeSlicer({ bytesMax: 25, memoryTimeoutMs: 60_000, environment: realEnvironment });
  const [built, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const delivery = { ended: ended.promise, bytesOf: () => 3 };
  const first = slicer.fetch(100, () => built.promise, undefined, delivery);
  const second = slicer.fetch(100, async () => {}, undefined, delivery);
  for (let turn = 0; turn < 3; turn += 1) await setImmediate();
  assert.equal(slicer.bytes, 25);
  built.resolve();
  await first;
  await setImmediate();
  assert.equal(slicer.bytes, 6);
  await second;
  await slicer.run(reading(1), undefined, delivery);
  assert.equal(slicer.bytes, 9);
  await assert.rejects(
    slicer.fetch(5, () => Promise.reject(new Error('failed')), undefined, delivery),
    /failed/,
  );
  assert.equal(slicer.bytes, 9);
  ended.resolve();
  await setImmediate();
  assert.equal(slicer.bytes, 0);
});

test('a new fetch queues behind one that is waiting for memory, so together they never exceed the budget', async () => {
  const slicer = new TimeSlicer({ bytesMax: 25, memoryTimeoutMs: 60_000, environment: realEnvironment });
  let peakBytes = 0;
  const fetch = (bytes: number) =>
    slicer.fetch(bytes, async () => {
      peakBytes = Math.max(peakBytes, slicer.bytes);
      for (let turn = 0; turn < 5; turn += 1) await setImmediate();
    });
  await Promise.all([fetch(25).then(() => fetch(25)), fetch(25)]);
  assert.equal(peakBytes, 25);
});

test('a burst of tasks that each use up an event-loop turn reserves at most twice the memory budget', async () => {
  let nowMs = 0;
  const environment = { ...realEnvironment, realNow: () => (nowMs += 10) };
  const slicer = new TimeSlicer({ bytesMax: 25, memoryTimeoutMs: 600_000, environment });
  let peakBytes = 0;
  function* get(): Slices<void> {
    yield 10;
    peakBytes = Math.max(peakBytes, slicer.bytes);
  }
  await Promise.all(Array.from({ length: 100 }, () => slicer.run(get())));
  assert.ok(peakBytes <= 50, `${peakBytes}`);
});

test('a small task that pauses for the disk does not wait for the memory of large responses', async () => {
  const runSlice = (work: () => unknown) => {
    setDiskWaitDetector(() => true);
    try {
      return work();
    } finally {
      setDiskWaitDetector(undefined);
    }
  };
  const environment = { ...realEnvironment, runSlice };
  const slicer = new TimeSlicer({ bytesMax: 2 ** 20, memoryTimeoutMs: 600_000, environment });
  const release = await hold(slicer, 2 ** 20);
  const large = slicer.run(reading(10_000, [], 'large'));
  await eventually(() => slicer.hasWaiters);
  assert.equal(await slicer.run(reading(20, [], 'small')), 'small');
  assert.ok(slicer.hasWaiters);
  release();
  assert.equal(await large, 'large');
});
