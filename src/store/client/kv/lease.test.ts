import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { DEFAULT_TIMING } from '../../../exports/protocols.ts';
import { localClock } from './clock.ts';
import { ClientLease } from './lease.ts';

const TTL_SECONDS = 600;

function manualClock() {
  const timers = new Set<{ atMs: number; call: () => void }>();
  let nowMs = 0;
  const clock = {
    ...localClock,
    now: () => nowMs,
    after(ms: number, call: () => void) {
      const timer = { atMs: nowMs + ms, call };
      timers.add(timer);
      return () => void timers.delete(timer);
    },
  };
  const fireNextTimer = async () => {
    const next = [...timers].reduce((a, b) => (b.atMs < a.atMs ? b : a));
    timers.delete(next);
    nowMs = next.atMs;
    next.call();
    await setImmediate();
  };
  return { clock, fireNextTimer };
}

test("a lease's signal aborts before the store expires it, when the store's clock is fast and the client's slow", async () => {
  const { clock, fireNextTimer } = manualClock();
  const { driftMax } = DEFAULT_TIMING;
  for (const renewals of [0, 2]) {
    let renewedAtMs = clock.now();
    let left = renewals;
    const keepAlive = async () => {
      if (left === 0) throw new Error('unreachable');
      left -= 1;
      renewedAtMs = clock.now();
      return TTL_SECONDS;
    };
    const lease = new ClientLease(1n, TTL_SECONDS, clock.now(), clock, { keepAlive, revoke: async () => {} }, true);
    while (!lease.signal.aborted) await fireNextTimer();
    const storeElapsedMs = ((clock.now() - renewedAtMs) / (1 - driftMax)) * (1 + driftMax);
    assert.ok(storeElapsedMs <= TTL_SECONDS * 1000, `the store has counted ${storeElapsedMs} ms`);
    assert.ok(storeElapsedMs > TTL_SECONDS * 990, `the lease was given up after ${storeElapsedMs} ms`);
  }
});

test('a lease survives renewals that each take 40% of its TTL', async () => {
  const { clock, fireNextTimer } = manualClock();
  const keepAlive = () => new Promise<number>((resolve) => clock.after(400 * TTL_SECONDS, () => resolve(TTL_SECONDS)));
  const lease = new ClientLease(1n, TTL_SECONDS, 0, clock, { keepAlive, revoke: async () => {} }, true);
  while (clock.now() < 5_000 * TTL_SECONDS) {
    await fireNextTimer();
    assert.equal(lease.signal.aborted, false);
  }
});
