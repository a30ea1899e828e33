// Slow: the quick run omits this file.
// Needs its own process: it measures the heap.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { localClock } from '../../client/kv/clock.ts';
import { KeyMemory } from './key-memory.ts';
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

const MIB = 2 ** 20;

/** A client whose store accepts every commit. Time passes only through `advance`. */
function fakeClient() {
  let [nowMs, revision] = [0.5, 1_000_000];
  let timers = [];
  const clock = { ...localClock, now: () => nowMs, after: (ms, call) => timers.push({ atMs: nowMs + ms, call }) };
  const memory = new KeyMemory(clock);
  const store = { clock, commit: async () => ({ succeeded: true, revision: ++revision }) };
  return {
    limiter: () => new RateLimiters(store, async () => 0, memory).named('visitors', { limit: 5, windowMs: DAY_MS }),
    advance(ms) {
      nowMs += ms;
      const due = timers.filter(({ atMs }) => atMs <= nowMs);
      timers = timers.filter((timer) => !due.includes(timer));
      for (const { call } of due) call();
    },
  };
}

const SCANS = {
  'short keys': { count: 250_000, keyOf: (index) => `10.0.${index}` },
  'keys of 150 bytes': { count: 200_000, keyOf: (index) => String(index).padEnd(150, 'x') },
  'keys of 10 kB that are not ASCII': { count: 3_000, keyOf: (index) => String(index).padEnd(3_333, '✓') },
};

for (const [name, { count, keyOf }] of Object.entries(SCANS)) {
  test(`a flood of keys with ${name} across many limiters retains between 24 and 32 MiB`, async (t) => {
    const held = [fakeClient()];
    const limiters = Array.from({ length: BATCH }, () => held[0].limiter());
    for (let first = 0; first < count; first += BATCH) {
      await Promise.all(limiters.map((limiter, index) => limiter.take(keyOf(first + index))));
      held[0].advance((100_000 * BATCH) / count);
    }
    const before = await heapBytes();
    held.length = limiters.length = 0;
    const mib = (before - (await heapBytes())) / MIB;
    t.diagnostic(`${mib.toFixed(1)} MiB`);
    assert.ok(mib > 24 && mib <= 32, `${mib} MiB`);
  });
}

test('a burst of keys is cached for ten seconds, and the excess is then evicted without another call', async () => {
  const client = fakeClient();
  const limiter = client.limiter();
  const baseline = await heapBytes();
  const usedMib = async () => ((await heapBytes()) - baseline) / MIB;
  for (let index = 0; index < 600; index += 1) await limiter.take(String(index).padEnd(100_000, 'x'));
  client.advance(9_999);
  assert.ok((await usedMib()) > 55);
  client.advance(1);
  assert.ok((await usedMib()) < 34);
  assert.equal((await limiter.take('599'.padEnd(100_000, 'x'))).remaining, 3);
});
