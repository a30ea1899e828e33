import assert from 'node:assert/strict';
import { it } from 'node:test';
import { clampDelay, monotonicNow, sleep, Timeout } from './time.ts';

it('takes negative and very long delays without a warning, and fires only those that are due', async (t) => {
  const warn = t.mock.method(process, 'emitWarning');
  const fired: number[] = [];
  const delays = [-5, Number.NaN, 2 ** 31, 2 ** 53, Number.POSITIVE_INFINITY];
  const timeouts = delays.map((ms) => new Timeout(ms, () => fired.push(ms), true));
  await sleep(20);
  for (const timeout of timeouts) timeout.cancel();
  assert.deepEqual(fired, [-5, Number.NaN]);
  assert.equal(warn.mock.callCount(), 0);
  assert.deepEqual(delays.map(clampDelay), [0, 0, 2 ** 31 - 1, 2 ** 31 - 1, 2 ** 31 - 1]);
});

it('waits for a delay beyond 2^31 ms in steps', (t) => {
  t.mock.timers.enable();
  const call = t.mock.fn();
  new Timeout(2 ** 32, call, false);
  t.mock.timers.tick(2 ** 31 - 1);
  t.mock.timers.tick(2 ** 31 - 1);
  assert.equal(call.mock.callCount(), 0);
  t.mock.timers.tick(3);
  assert.equal(call.mock.callCount(), 1);
});

it('rejects a sleep with the reason of its signal', async () => {
  const reason = new Error('given up');
  await assert.rejects(sleep(1, AbortSignal.abort(reason)), reason);
  const controller = new AbortController();
  const sleeping = sleep(2 ** 32, controller.signal);
  controller.abort(reason);
  await assert.rejects(sleeping, reason);
});

it('pending timers move to fake time, and the clock never goes back when fake time ends', (t) => {
  const call = t.mock.fn();
  new Timeout(3_600_000, call, false);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const beforeMs = monotonicNow();
  t.mock.timers.tick(3_600_000);
  assert.equal(call.mock.callCount(), 1);
  const fakeMs = monotonicNow();
  assert(fakeMs > beforeMs + 3_000_000);
  t.mock.timers.reset();
  assert(monotonicNow() >= fakeMs);
});
