import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op, open } from '../../../exports/coterie.ts';
import { take } from './take.fixture.ts';

const ALL = { prefix: '' };
const COMPACTED = { code: 'compacted' };
const summary = ({ keyText, previous, kv }) => `${keyText}: ${previous?.valueText} to ${kv?.valueText}`;

/** Returns a function that gives the next change. The watch is caught up, and waits for its reader. */
async function caughtUp(store, options, initialCount = 0) {
  const changes = store.watch(ALL, { previous: true, ...options })[Symbol.asyncIterator]();
  const next = async () => (await changes.next()).value;
  for (let count = 0; count < initialCount; count += 1) await next();
  await store.put('first', '');
  assert.equal((await next()).keyText, 'first');
  return next;
}

test('a watch delivers no change of a transaction if one previous value was compacted', async () => {
  await using store = await open(':memory:');
  await store.put('b', '1');
  const { revision } = await store.commit({ success: [op.put('a', 'new'), op.put('b', '2')] });
  await store.compact(revision);
  await assert.rejects(take(store.watch(ALL, { revision, previous: true }), 1), {
    ...COMPACTED,
    oldestRevision: revision + 1,
  });
});

test('a watch resumes mid-transaction if only already delivered changes have compacted previous values', async () => {
  await using store = await open(':memory:');
  await store.put('a', '1');
  const { revision } = await store.commit({ success: [op.put('a', '2'), op.put('b', 'new')] });
  const [{ cursor }] = await take(store.watch(ALL, { revision, previous: true }), 1);
  await store.compact(revision);
  assert.equal((await take(store.watch(ALL, { after: cursor, previous: true }), 1))[0].keyText, 'b');
});

test('a key that one transaction creates and deletes needs no previous value', async () => {
  await using store = await open(':memory:');
  const { revision } = await store.commit({ success: [op.put('a', '1'), op.delete({ from: 'a' })] });
  const changes = await take(store.watch(ALL, { revision, previous: true }), 2);
  assert.deepEqual(changes.map(summary), ['a: undefined to 1', 'a: undefined to undefined']);
});

test('a watch that falls behind a compaction delivers its complete changes, and then reports compacted', async () => {
  await using store = await open(':memory:');
  const next = await caughtUp(store, {});
  await store.put('a', '1');
  await store.put('a', '2');
  await store.compact((await store.put('b', '')).revision);
  assert.equal(summary(await next()), 'a: undefined to 1');
  await assert.rejects(next(), COMPACTED);
});

test('with initial, a watch that falls behind a compaction yields the differences with their previous values', async () => {
  await using store = await open(':memory:');
  await store.commit({ success: ['changed', 'deleted', 'kept'].map((key) => op.put(key, '1')) });
  const next = await caughtUp(store, { initial: true }, 3);
  await store.put('changed', '2');
  await store.put('changed', '3');
  await store.delete('deleted');
  await store.compact((await store.put('new', '1')).revision);
  assert.deepEqual([await next(), await next(), await next()].map(summary), [
    'changed: 1 to 3',
    'new: undefined to 1',
    'deleted: 1 to undefined',
  ]);
  await store.put('kept', '2');
  assert.equal(summary(await next()), 'kept: 1 to 2');
});

for (const [count, outcome] of [
  [7, 'reads them again'],
  [9, 'reports compacted'],
]) {
  test(`with initial and ${count} MiB of values, a watch that falls behind a compaction ${outcome}`, async () => {
    await using store = await open(':memory:');
    const value = new Uint8Array(2 ** 20);
    for (let index = 0; index < count; index += 1) await store.put(`large/${index}`, value);
    const next = await caughtUp(store, { initial: true }, count);
    // A replaced value no longer counts towards the watch's memory limit.
    for (let round = 0; round < 3; round += 1) await Promise.all([store.put('large/0', value), next()]);
    await store.compact((await store.put('first', 'changed')).revision);
    if (count === 9) await assert.rejects(next(), COMPACTED);
    else assert.equal(summary(await next()), 'first:  to changed');
  });
}
