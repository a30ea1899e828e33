import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { open } from '../../../../exports/coterie.ts';
import { ANY_JSON } from '../../../recipes/collection/indexes/catalog.ts';
import { op } from '../operations.ts';
import { type BufferedWrite, type VisibleWrites, WriteSet } from './buffered-write.ts';

const NAMES = ['a', 'b', 'c', 'd'];
const SPAN = { single: false, from: 'b', to: 'd' };

test('a view of the write set is a snapshot that later writes do not change', async () => {
  const step = fc.tuple(fc.constantFrom('set', 'delete', 'view', 'range'), fc.constantFrom(...NAMES));
  const check = (visible: VisibleWrites, expected: Map<string, BufferedWrite>): void => {
    for (const name of NAMES) assert.equal(visible.get(name), expected.get(name));
    const inSpan = ['b', 'c'].filter((name) => expected.has(name)).map((name) => [name, expected.get(name)]);
    assert.deepEqual(visible.within(SPAN), inSpan);
  };
  const property = fc.property(fc.array(step, { maxLength: 30, size: 'max' }), (steps) => {
    const writes = new WriteSet();
    const model = new Map<string, BufferedWrite>();
    const views: [VisibleWrites, Map<string, BufferedWrite>][] = [];
    for (const [at, [action, name]] of steps.entries()) {
      const write = op.put(name, `${at}`);
      if (action === 'set') for (const map of [writes, model]) map.set(name, write);
      if (action === 'delete') for (const map of [writes, model]) map.delete(name);
      if (action === 'view') views.push([writes.view(), new Map(model)]);
      if (action === 'range') check(writes, model);
    }
    for (const [view, copy] of views) check(view, copy);
  });
  await fc.assert(property, { numRuns: 500 });
});

test('a query in a transaction does not scan buffered writes outside its range', async (t) => {
  await using store = await open(':memory:');
  const notes = store.collection('notes/', ANY_JSON);
  await store.transact(async (tx) => {
    for (let at = 0; at < 1_000; at += 1) tx.put(`other/${at}`, '');
    await notes.in(tx).put('a', 1);
    const allWrites = t.mock.getter(WriteSet.prototype, 'latest');
    const oneWrite = t.mock.method(WriteSet.prototype, 'get');
    assert.equal(await notes.in(tx).count(), 1);
    assert.equal((await Array.fromAsync(tx.range({ prefix: 'notes/' }))).length, 1);
    assert.deepEqual([allWrites.mock.callCount(), oneWrite.mock.callCount()], [0, 1]);
  });
});
