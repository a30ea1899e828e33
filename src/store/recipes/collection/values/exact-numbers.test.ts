import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../../exports/coterie.ts';

const store = await open(':memory:');
after(() => store.close());

/** All three round to the same number. JavaScript writes that as `C`. */
const [A, B, C] = ['1234567890123456789', '1234567890123456790', '1234567890123456800'];
const update = (collection, change) => collection.update('k', change);

/** Returns the stored text after an update. */
async function updated(text, schema, change, { options, call = update } = {}) {
  await store.delete({ all: true });
  await store.put('c/k', text);
  await call(store.collection('c/', schema, options), change);
  return (await store.get('c/k')).valueText;
}

test('every kind of update keeps the digits of the numbers that it does not touch', async () => {
  const others = '-9223372036854775807,9007199254740993,0.1234567890123456789,1e400,1E-400,1000000000000000000000';
  const rest = `"id":${A},"in":{"名":" ${A}","all":[${B},${C},[${A}],{"id":${B}},${others}]}}`;
  const name = z.string();
  for (const schema of [z.any(), z.object({ name }), z.looseObject({ name, id: z.number() })]) {
    for (const options of [undefined, { indexes: { byName: { fields: ['name', 'id'], unique: true } } }]) {
      for (const call of [
        update,
        (collection, change) => update(collection, (value) => change(structuredClone(value))),
        (collection, change) => collection.updateMany({ all: true }, change),
        (collection, change) => store.transact((tx) => update(collection.in(tx), change)),
      ]) {
        const change = (value) => Object.assign(value, { name: 'b' });
        assert.equal(await updated(`{"name":"a",${rest}`, schema, change, { options, call }), `{"name":"b",${rest}`);
      }
    }
  }
});

test('long numbers keep their digits through a repair, a default and a stored indexed field', async () => {
  const schema = z.object({ name: z.string().toLowerCase(), id: z.number(), role: z.string().default('user') });
  const options = { indexes: { byName: { fields: ['name'] } } };
  const call = (collection, change) => collection.update('k', change, { repair: (old) => ({ ...old, name: '' }) });
  const text = await updated(`\ufeff{ "id": ${A} }`, schema, ({ id }) => ({ name: 'B', id }), { options, call });
  assert.equal(text, `{"id":${A},"name":"b","role":"user"}`);
});

test('a 64-bit integer that the schema converts keeps its digits', async () => {
  const change = (value) => ({ ...value, n: 1 });
  for (const id of [z.coerce.string(), z.string().or(z.number().transform(String))]) {
    const schema = z.object({ id, ids: z.array(id), small: id, n: z.number() });
    const text = await updated(`{"id":${A},"ids":[${B},${A}],"small":7,"n":0}`, schema, change);
    assert.equal(text, `{"id":${A},"ids":[${B},${A}],"small":7,"n":1}`);
  }
});

test('a number that the update callback sets is stored as given', async () => {
  const text = await updated(`{"a":${A},"b":0.10000000000000001}`, z.any(), () => ({ a: 1, c: 0.1 }));
  assert.equal(text, '{"a":1,"c":0.1}');
  assert.equal(await updated(A, z.number(), (same) => same), A);
});

test('array elements whose ids round to the same number each keep their own digits', async () => {
  const list = (...elements) => `[${elements.map(([n, id]) => `{"n":${n},"id":${id}}`)}]`;
  const stored = list([1, A], [2, B], [3, C]);
  const next = (element) => ({ ...element, n: element.n + 1 });
  for (const [change, expected] of [
    [(all) => all.reverse(), list([3, C], [2, B], [1, A])],
    [(all) => all.slice(1).map(next), list([3, B], [4, C])],
    [(all) => structuredClone(all).reverse(), list([3, C], [2, B], [1, A])],
    [(all) => structuredClone(all).slice(1), list([2, B], [3, C])],
  ]) {
    for (const element of [z.any(), z.object({ n: z.number() })])
      assert.equal(await updated(stored, z.array(element), change), expected, String(change));
  }
  await assert.rejects(
    updated(stored, z.any(), (all) => structuredClone(all).map(next)),
    { code: 'invalidValue' },
  );
  const sorted = z.array(z.any()).transform((all) => all.toSorted((a, b) => b.n - a.n));
  assert.equal(await updated(stored, sorted, (all) => all.slice(1)), list([2, B], [1, A]));
});

test('a no-op update preserves two array elements that look equal after id rounding and .catch()', async () => {
  const stored = `[{"id":${A},"status":"refunded"},{"id":${B},"status":"due"}]`;
  const schema = z.array(z.object({ id: z.number(), status: z.enum(['due']).catch('due') }));
  assert.equal(await updated(stored, schema, (same) => same), stored);
});

test('numbers keep their digits when their array shifts, or their object moves', async () => {
  const change = ({ ids, from, to }) => ({ ids: [0, ...ids.slice(2)], from: to, to: from });
  const text = await updated(`{"ids":[1,2,${A},${B}],"from":{"id":${A}},"to":{"id":${B}}}`, z.any(), change);
  assert.equal(text, `{"ids":[0,${A},${B}],"from":{"id":${B}},"to":{"id":${A}}}`);
});

test('a long integer moved to another field keeps its digits, but the update fails if two stored integers round to it', async () => {
  const rename = ({ id, ...rest }) => ({ ...rest, userId: id });
  assert.equal(await updated(`{"id":${A}}`, z.any(), rename), `{"userId":${A}}`);
  await assert.rejects(updated(`{"id":${A},"next":${B}}`, z.any(), rename), { code: 'invalidValue' });
});

test('an update whose result is circular is rejected', async () => {
  await assert.rejects(
    updated(`{"id":${A}}`, z.any(), (self) => Object.assign(self, { self })),
    { code: 'invalidArgument' },
  );
});
