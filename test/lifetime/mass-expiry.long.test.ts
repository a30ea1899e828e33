import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import { op, open } from '../../src/exports/coterie.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const KEYS = 1_000_000;
const KEYS_PER_WRITE = 100;
const WRITERS = 10;
const PUTS_PER_COUNT = 50;
/** Each revision of an expiry has about 500 keys. */
const REVISIONS_BETWEEN_PUTS_MAX = 20;

async function load(store, prefix, keys, ttlMs) {
  let next = 0;
  const write = async () => {
    while (next < keys) {
      const options = { ttlMs: ttlMs() };
      await store.commit({
        success: Array.from({ length: KEYS_PER_WRITE }, () => op.put(prefix + next++, 'v', options)),
      });
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, write));
}

test('a million keys end together while other writes continue', async (t) => {
  await using store = await open(temporaryDirectory(t));
  // A trial shows how long the load will take on this machine.
  const trialAtMs = performance.now();
  await load(store, 'trial/', KEYS / 20, () => 3_600_000);
  const endMs = performance.now() + 30 * (performance.now() - trialAtMs);
  await load(store, 'session/', KEYS, () => Math.max(1, endMs - performance.now()));
  await setTimeout(Math.max(0, endMs - performance.now()));

  let [puts, slowestMs] = [0, 0];
  do {
    let before = (await store.put('other', '')).revision;
    for (const last = puts + PUTS_PER_COUNT; puts < last; puts += 1) {
      const sentAtMs = performance.now();
      const { revision } = await store.put('other', '');
      slowestMs = Math.max(slowestMs, performance.now() - sentAtMs);
      assert(revision - before <= REVISIONS_BETWEEN_PUTS_MAX, `a put waited for ${revision - before} revisions`);
      before = revision;
    }
  } while ((await store.count({ prefix: 'session/' })) > 0);
  const seconds = (performance.now() - endMs) / 1_000;
  t.diagnostic(`${seconds.toFixed(1)} s and ${puts} other puts, the slowest of ${Math.round(slowestMs)} ms`);
  assert.equal(await store.count({ prefix: 'trial/' }), KEYS / 20);
});
