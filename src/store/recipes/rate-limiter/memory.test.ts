// Slow: the quick run omits this file.
// Needs its own process: it measures the heap.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { localClock } from '../../client/kv/clock.ts';
import { RateLimiters } from './rate-limiter.ts';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc');

const KEYS = 10_000;
const BATCH = 100;
const DAY_MS = 86_400_000;

async function heapBytes(): Promise<number> {
  await setImmediate();
  collectGarbage();
  collectGarbage();
  return process.memoryUsage().heapUsed;
}

for (const calls of [1, 5]) {
  test(`an idle key takes at most 700 bytes of heap, after ${calls} of 5 daily calls`, async (t) => {
    // This store accepts every commit, and keeps nothing.
    let revision = 1_000_000;
    const store = { clock: localClock, commit: async () => ({ succeeded: true, revision: ++revision }) };
    const held = [new RateLimiters(store, async () => 0).named('visitors', { limit: 5, windowMs: DAY_MS })];
    for (let first = 0; first < KEYS * calls; first += BATCH) {
      const keys = Array.from({ length: BATCH }, (_, index) => `visitor-${(first + index) % KEYS}`);
      await Promise.all(keys.map(async (key) => assert.ok((await held[0].take(key)).allowed)));
    }
    const before = await heapBytes();
    held.pop();
    const bytes = Math.round((before - (await heapBytes())) / KEYS);
    t.diagnostic(`${bytes} bytes for each key`);
    assert.ok(bytes > 100 && bytes <= 700, `${bytes} bytes`);
  });
}
