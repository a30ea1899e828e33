import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../../exports/coterie.ts';
import { embedded } from '../embedded.fixture.ts';
import { lockSuite } from './lock.suite.ts';

lockSuite('a store in memory', embedded);

test("an election adds only the candidate's key to the application's prefix", async () => {
  await using store = await open(':memory:');
  await using _term = await store.elect('services/api', { value: 'address' });
  assert.equal(await store.count({ prefix: 'services/' }), 1);
});

test('a candidate wins an election even if the record of its process cannot be written', async (t) => {
  await using store = await open(':memory:');
  t.mock.method(store, 'put', () => new Promise(() => {}));
  await using term = await store.elect('office');
  assert.equal(term.signal.aborted, false);
});
