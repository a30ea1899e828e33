import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { CHECK_MS, MemoryGovernor, UNUSED_MS } from './governor.ts';
import { QUIET_MS } from './idle-detector.ts';
import { ManualTimers } from './timers.fixture.ts';

const MIB = 2 ** 20;
const COLLECTION_MS = 50;

/** A process with a limit of 1,000 MiB. Sizes are in MiB. */
function setUp() {
  const timers = new ManualTimers();
  const state = { live: 100, garbage: 0, buffers: 0, busyMs: 0 };
  const steps: string[] = [];
  const collect = (step: string): void => {
    steps.push(step);
    state.garbage = 0;
    state.busyMs += COLLECTION_MS;
    timers.block(COLLECTION_MS);
  };
  const member = { isSendingResponses: false, trim: async () => void steps.push('trim') };
  const governor = new MemoryGovernor({
    limitBytes: 1_000 * MIB,
    member,
    memory: {
      ownBytes: () => (state.live + state.garbage) * MIB,
      bufferBytes: () => state.buffers * MIB,
      returnFreeMemory: () => steps.push('return'),
      busyMs: () => state.busyMs,
      collect: () => collect('collect'),
      shrink: async () => collect('shrink'),
    },
    environment: timers,
    onLog: (_line, fields) => steps.push(String(fields?.event)),
  });
  /** Runs for a time, with this much new garbage before each check. */
  const run = async (ms: number, utilization: number, garbage = 0): Promise<void> => {
    for (let passedMs = 0; passedMs < ms; passedMs += CHECK_MS) {
      state.busyMs += utilization * CHECK_MS;
      state.garbage += garbage;
      if (garbage > 0) governor.onActivity();
      timers.advance(CHECK_MS);
      await Promise.resolve();
    }
  };
  return { timers, state, steps, member, governor, run };
}

test('a process whose memory has not grown gets no timer and no forced garbage collection', async () => {
  const { timers, steps, run } = setUp();
  await run(1_000, 1, 2);
  assert.deepEqual([timers.pending, steps], [0, []]);
});

test('memory is released once when the load ends, despite light activity, and no timer remains', async () => {
  const { timers, steps, run } = setUp();
  await run(3 * QUIET_MS, 1, 1);
  assert.deepEqual(steps, []);
  await run(3 * QUIET_MS, 0.03);
  assert.deepEqual([timers.pending, steps], [0, ['trim', 'shrink']]);
});

test('memory is not released while a slow client is reading a large response', async () => {
  const { steps, member, run } = setUp();
  member.isSendingResponses = true;
  await run(CHECK_MS, 1, 200);
  await run(3 * QUIET_MS, 0);
  assert.deepEqual(steps, []);
  member.isSendingResponses = false;
  await run(2 * QUIET_MS, 0);
  assert.deepEqual(steps, ['trim', 'shrink']);
});

test('garbage is collected before memory reaches the limit, without dropping the caches', async () => {
  const { state, steps, run } = setUp();
  for (let check = 0; check < 26; check += 1) {
    await run(CHECK_MS, 1, 100);
    assert.ok(state.live + state.garbage < 750);
  }
  assert.deepEqual(steps, ['collect', 'collect', 'collect']);
});

test('live data above the limit drops the caches and warns once, without repeated collections', async () => {
  const { state, steps, run } = setUp();
  state.live = 1_200;
  await run(5_000, 1, 1);
  assert.deepEqual(steps, ['collect', 'trim', 'memoryExceeded']);
});

test('freed buffer memory is kept while the load reuses it, and returned once when the load drops', async () => {
  const { state, steps, run } = setUp();
  await run(CHECK_MS, 1, 200);
  for (let cycle = 0; cycle < 20; cycle += 1) {
    state.buffers = cycle % 2 === 0 ? 100 : 20;
    await run(UNUSED_MS / 2, 1);
  }
  assert.deepEqual(steps, []);
  await run(5 * UNUSED_MS, 1);
  assert.deepEqual(steps, ['return']);
});

test('a closed governor does nothing', async () => {
  const { timers, steps, governor, run } = setUp();
  await run(CHECK_MS, 1, 200);
  governor.close();
  await run(2 * QUIET_MS, 0, 200);
  assert.deepEqual([timers.pending, steps], [0, []]);
});

test('a quiet period is measured by the clock, even if the timers fire late', async () => {
  const { timers, steps, run } = setUp();
  await run(1_000, 1, 10);
  await run(1_000, 1);
  for (let passedMs = 0; passedMs <= QUIET_MS; passedMs += 10 * CHECK_MS) {
    timers.block(10 * CHECK_MS);
    timers.advance(0);
  }
  await setImmediate();
  assert.deepEqual(steps, ['trim', 'shrink']);
});
