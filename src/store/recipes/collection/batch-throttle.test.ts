import assert from 'node:assert/strict';
import { test } from 'node:test';
import { calm } from '../../client/calm.fixture.ts';
import { ANY_JSON } from './indexes/catalog.ts';
import { EntryImport } from './transfer/import.ts';

const indexOf = (store) => store.collection('c/', ANY_JSON, { indexes: { n: { fields: ['n'] } } }).index('n');

async function importEntries(store, length, entriesPerSecond) {
  const parse = (text) => ({ key: text, text, json: JSON.parse(text), expiresAtMs: null });
  const running = await EntryImport.start(store, 'c/', { entriesPerSecond, parse, onProgress() {} });
  await running.add(Array.from({ length }, (_, n) => ({ number: n + 1, text: JSON.stringify({ n }) })));
}

for (const [rate, length, batchMax] of [
  [2, 10, 1],
  [200, 50, 4],
]) {
  test(`an import and an index build are throttled to ${rate} entries per second, in batches of ${batchMax}`, () =>
    calm(async ({ store }) => {
      for (const [prefix, task] of [
        ['c/', () => importEntries(store, length, rate)],
        ['_coterie/index/c%2F/v1/', () => indexOf(store).build({ entriesPerSecond: rate })],
      ]) {
        const startMs = store.clock.now();
        await task();
        const extraMs = store.clock.now() - startMs - (1_000 * length) / rate;
        assert.ok(extraMs > -1 && extraMs < 2_000, `${extraMs} ms`);
        const kvs = await Array.fromAsync(store.range({ prefix }));
        const sizes = Array.from(Map.groupBy(kvs, (kv) => kv.modRevision).values(), (batch) => batch.length);
        assert.deepEqual([kvs.length, Math.max(...sizes)], [length, batchMax]);
      }
    }));
}

test("an abort interrupts the throttle's pause, and the rate must be a positive integer", () =>
  calm(async ({ store }) => {
    await importEntries(store, 3);
    const stop = new AbortController();
    const startMs = store.clock.now();
    store.clock.after(500, () => stop.abort());
    await assert.rejects(indexOf(store).build({ entriesPerSecond: 1, signal: stop.signal }), { name: 'AbortError' });
    assert.ok(store.clock.now() - startMs < 600);
    for (const entriesPerSecond of [0, -1, '5', Number.NaN])
      await assert.rejects(indexOf(store).build({ entriesPerSecond }), { code: 'invalidArgument' });
  }));

test('updateMany and deleteMany obey entriesPerSecond, and use small batches', () =>
  calm(async ({ store }) => {
    await importEntries(store, 6);
    await indexOf(store).build();
    for (const task of [
      (query) => indexOf(store).updateMany(query, (value) => ({ ...value, isUpdated: true })),
      (query) => indexOf(store).deleteMany(query),
    ]) {
      await assert.rejects(task({ all: true, entriesPerSecond: 0 }), { code: 'invalidArgument' });
      const progress = [];
      const startMs = store.clock.now();
      await task({ all: true, entriesPerSecond: 2, onProgress: ({ changed }) => progress.push(changed) });
      assert.ok(store.clock.now() - startMs > 2_999);
      assert.deepEqual(progress, [1, 2, 3, 4, 5, 6]);
    }
  }));
