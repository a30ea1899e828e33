import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { EventLoopWatch } from './event-loop-watch.ts';
import { NODE_TICK_MS } from './tick.ts';

/** A watch whose clock, usage and ticks the test controls. */
function watched(t: TestContext, options = {}) {
  const now = { ms: 0, majorFaults: 0, userMs: 0 };
  t.mock.method(performance, 'now', () => now.ms);
  const logged = [];
  let check = null;
  const activity = {
    repeat(given) {
      check = given;
      return () => {};
    },
  };
  const watch = new EventLoopWatch(activity, {
    directory: 'data',
    onLog: (line, fields) => logged.push({ line, ...fields }),
    onTick: () => {},
    readUsage: () => ({ ...now }),
    ...options,
  });
  const pass = (more): void => {
    for (const [name, amount] of Object.entries(more)) now[name] += amount;
  };
  const tickAfter = (more): void => {
    pass(more);
    check.onInterval();
  };
  return { watch, logged, pass, tickAfter, resume: () => check.onResume() };
}

const COLD = { ms: NODE_TICK_MS + 2_000, majorFaults: 500, userMs: 40 };

test('an event-loop stall from page faults is logged with their count, and the advice is rate-limited', (t) => {
  const { logged, tickAfter } = watched(t);
  tickAfter(COLD);
  assert.match(logged[0].line, /blocked for 2000 ms.* in 500 major page faults.* more memory$/);
  assert.doesNotMatch(logged[0].line, /CPU/);
  assert.deepEqual([logged[1].event, logged[1].ms, logged[1].majorFaults], ['pageFaults', 2_000, 500]);
  tickAfter(COLD);
  for (let ms = 0; ms < 600_000; ms += NODE_TICK_MS) tickAfter({ ms: NODE_TICK_MS, majorFaults: 100 });
  tickAfter(COLD);
  const events = logged.map(({ event }) => event);
  assert.deepEqual(events, ['eventLoopHeld', 'pageFaults', 'eventLoopHeld', 'eventLoopHeld', 'pageFaults']);
});

for (const [cause, used, options] of [
  ['a pause with a few faults', { ...COLD, majorFaults: 5 }, {}],
  ['work that also has faults', { ...COLD, userMs: 1_900 }, {}],
  ['a block on a system that counts no faults', COLD, { readUsage: () => null }],
] as const) {
  test(`${cause} is not blamed on the memory`, (t) => {
    const { watch, logged, tickAfter } = watched(t, options);
    tickAfter(used);
    assert.equal(logged.length, 1);
    assert.match(logged[0].line, /check for CPU overload or swapping$/);
    assert.equal(watch.faultingMsWithin(3_000), 0);
  });
}

test('page faults while the node was idle are not blamed for a later stall', (t) => {
  const { logged, pass, tickAfter, resume } = watched(t);
  pass(COLD);
  resume();
  tickAfter({ ms: 2_000 });
  assert.deepEqual(
    logged.map(({ event, majorFaults }) => [event, majorFaults]),
    [['eventLoopHeld', 0]],
  );
});

test('time lost to page faults is the same before and after the late tick, and excludes on-time ticks', (t) => {
  const { watch, pass, tickAfter } = watched(t);
  pass(COLD);
  assert.equal(watch.faultingMsWithin(2_100), 2_000);
  tickAfter({});
  assert.equal(watch.faultingMsWithin(2_100), 2_000);
  for (let tick = 0; tick < 4; tick += 1) tickAfter({ ms: NODE_TICK_MS, majorFaults: 100 });
  assert.equal(watch.faultingMsWithin(4 * NODE_TICK_MS), 0);
  assert.equal(watch.faultingMsWithin(4 * NODE_TICK_MS + 300), 300);
});
