// Needs its own process: page faults are counted for the whole thread.
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { test } from 'node:test';
import { op, open } from '../../../src/exports/coterie.ts';
import { dropFromPageCache, measureDiskReads, skipWithoutColdReads } from '../../support/cold-reads.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const KEYS = 6_000;
const keyOf = (number) => createHash('md5').update(String(number)).digest('hex');
const SOME_KEYS = Array.from({ length: 500 }, (_, at) => keyOf(at * 11));

const WORK = {
  'concurrent gets': [128, (store) => Promise.all(SOME_KEYS.map((key) => store.get(key)))],
  'status()': [50, (store) => store.status()],
} as const;

test('a store whose data is not in the page cache', { skip: skipWithoutColdReads() }, async (t) => {
  const directory = temporaryDirectory(t);
  const options = { timeoutMs: 60_000, keepHistory: '1h' };
  {
    await using store = await open(directory, options);
    for (let first = 0; first < 1.2 * KEYS; first += 100) {
      const puts = Array.from({ length: 100 }, (_, at) => op.put(keyOf((first + at) % KEYS), randomBytes(30_000)));
      for (const half of [puts.slice(0, 33), puts.slice(33, 66), puts.slice(66)])
        await store
          .txn()
          .then(...half)
          .commit();
    }
  }
  for (const [name, [faultsMax, work]] of Object.entries(WORK)) {
    await t.test(
      `an uncached store has at most ${faultsMax} page faults per event loop turn, for ${name}`,
      async () => {
        dropFromPageCache(directory);
        await using store = await open(directory, options);
        const { total, worstTurn } = await measureDiskReads(() => work(store));
        assert(
          worstTurn.faults <= Math.min(faultsMax, total.faults / 2 + 10),
          `${worstTurn.faults} of ${total.faults} faults`,
        );
      },
    );
  }
});
