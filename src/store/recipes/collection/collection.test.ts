import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../exports/coterie.ts';
import { collectWarnings } from '../../client/kv/warnings.fixture.ts';

const store = await open(':memory:');
after(() => store.close());
const codesOf = (warnings) => warnings.map(({ code }) => code);

test('a key that names no particular entry is refused in writes, and causes a warning in reads', async (t) => {
  const warnings = collectWarnings(t);
  const numbers = store.collection('numbers/', z.number());
  for (const key of [undefined, { id: 1 }, Object.create(null), Promise.resolve('a'), new (class {})()]) {
    for (const write of [(to) => to.put(key, 1), (to) => to.update(key, () => 1), (to) => to.delete(key)]) {
      await assert.rejects(write(numbers), { code: 'invalidArgument' });
      await assert.rejects(
        store.transact((tx) => write(numbers.in(tx))),
        { code: 'invalidArgument' },
      );
    }
  }
  for (const key of [7, { toString: () => 'own' }, 'undefined']) await numbers.put(key, 1);
  assert.deepEqual([await numbers.count(), warnings], [3, []]);
  assert.equal((await numbers.get(undefined)).key, 'undefined');
  await numbers.getMany([{}]);
  for (const prefix of ['orders', 'orders:', '']) store.collection(prefix, z.number());
  assert.deepEqual(codesOf(warnings), new Array(3).fill('suspiciousKey'));
});

test('the errors for z.date(), keysOnly and a lock in place of its condition say what to do', async () => {
  for (const [schema, value] of [
    [z.date('when?'), new Date()],
    [z.date(), '2026-01-01'],
  ])
    await assert.rejects(store.collection('dates/', schema).put('a', value), {
      code: 'invalidValue',
      message: /z\.coerce\.date/,
    });
  await assert.rejects(Array.fromAsync(store.collection('dates/', z.any()).list({ keysOnly: true })), /store\.range/);
  await using lock = await store.lock('lock');
  for (const condition of [lock, null, false])
    await assert.rejects(
      store.transact(() => {}, { if: condition }),
      /lock\.holds/,
    );
});
