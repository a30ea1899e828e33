// Needs its own process: it stops the clock by which a step detects waits for the disk.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../../src/exports/coterie.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const KEYS = 2_000;
const keyOf = (number) => `k/${String(number).padStart(8, '0')}`;

async function consume(items, count) {
  let seen = 0;
  for await (const _ of items) if (++seen === count) break;
  assert.equal(seen, count);
}

const READS = {
  'a page': [100, (store, rows) => consume(store.range({ prefix: 'k/' }, { limit: rows }), rows)],
  'a scan': [KEYS, (store, rows) => consume(store.range({ prefix: 'k/' }), rows)],
  'the replay of a watch': [KEYS, (store, rows) => consume(store.watch({ prefix: 'k/' }, { revision: 1 }), rows)],
} as const;

test('a store whose data is in the page cache', async (t) => {
  await using store = await open(temporaryDirectory(t));
  for (let first = 0; first < KEYS; first += 100) {
    await store.transact((tx) => {
      for (let number = first; number < first + 100; number += 1) tx.put(keyOf(number), 'value');
    });
  }
  for (const [name, [rows, read]] of Object.entries(READS)) {
    await t.test(`a cached store does not read the clock for each row of ${name}`, async (t) => {
      const seconds = process.uptime();
      const clock = t.mock.method(process, 'uptime', () => seconds).mock;
      await read(store, rows);
      assert.ok(clock.callCount() <= rows / 3, `${clock.callCount()} reads of the clock for ${rows} rows`);
    });
  }
});
