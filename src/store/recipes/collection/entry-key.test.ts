import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../exports/coterie.ts';

const store = await open(':memory:');
after(() => store.close());
const numbers = store.collection('numbers/', z.number());
const NOT_STRINGS = [
  7,
  7n,
  Number.NaN,
  true,
  null,
  ['7'],
  new Date(),
  Buffer.from('7'),
  Symbol('7'),
  Object.create(null),
];
const refused = (message) => ({ code: 'invalidArgument', message });

/** Expects the call to be refused, both outside and inside a transaction. */
async function assertRefused(call, message) {
  await assert.rejects(async () => call(numbers), refused(message));
  await assert.rejects(
    store.transact((tx) => call(numbers.in(tx))),
    refused(message),
  );
}

test('every call refuses a key that is not a string', async () => {
  for (const key of [...NOT_STRINGS, undefined, { toString: () => '7' }]) {
    for (const call of [
      (from) => from.get(key),
      (from) => from.getMany(['a', key]),
      (to) => to.put(key, 1),
      (to) => to.update(key, () => 1),
      (from) => from.delete(key),
    ])
      await assertRefused(call, /a key of the collection 'numbers\/' must be a string/);
  }
  assert.equal(await numbers.count(), 0);
});

test('every query refuses a bound that is not a string', async () => {
  for (const name of ['from', 'to', 'prefix']) {
    for (const bound of NOT_STRINGS) {
      const query = { [name]: bound };
      const message = new RegExp(`"${name}" .* must be a string`);
      await assertRefused((from) => from.page(query), message);
      await assertRefused((from) => from.count(query), message);
      await assertRefused((from) => Array.fromAsync(from.list(query)), message);
      await assert.rejects(Array.fromAsync(numbers.watch(query)), refused(message));
      await assert.rejects(numbers.deleteMany(query), refused(message));
      await assert.rejects(
        numbers.updateMany(query, (value) => value),
        refused(message),
      );
    }
  }
});

test('the error says how to reach an entry that was stored under a number', async () => {
  await store.put('numbers/7', '1');
  await assert.rejects(numbers.get(7), /Pass String\(key\).* '7'/);
  assert.equal((await numbers.get(String(7))).value, 1);
  await assert.rejects(numbers.get(['7']), /getMany/);
  await assert.rejects(numbers.count({ to: 10 }), /'10' comes before '9'/);
  await assert.rejects(numbers.count({ to: new Date() }), /toISOString/);
});
