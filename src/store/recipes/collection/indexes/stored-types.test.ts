import assert from 'node:assert/strict';
import { after, beforeEach, mock, test } from 'node:test';
import { z } from 'zod';
import { RefusedError } from '../../../client/kv/errors.ts';
import { EmbeddedBackend } from '../../../embedded/member/embedded.ts';
import { BackedStore } from '../../../facade/backed-store.ts';
import { outliving } from '../../embedded.fixture.ts';

const backend = await EmbeddedBackend.start(null, 'a');
const other = new BackedStore(backend);
const call = mock.fn((request, signal) => backend.call(request, signal));
const store = new BackedStore({ ...outliving(backend), call });
after(() => other.close());
beforeEach(() => other.delete({ all: true }));

const indexes = {
  a: { fields: ['a'], unique: true },
  ab: { fields: ['a', 'in.b'], includeMissing: true },
  tag: { fields: ['tags'], arrayField: 'tags' },
};
const schemaOf = (a, b = z.string()) =>
  z.object({ a, in: z.object({ b }).optional(), tags: z.array(z.string()).optional() });
const open = (schema, client = store) => client.collection('c/', schema, { indexes });
const refusal = (message) => ({ code: 'invalidArgument', message });

/** Returns functions that each run the query in another way, and resolve with the number of entries. */
function callsOf(collection, name, query) {
  const reads = [
    async (index) => (await index.page(query)).entries.length,
    async (index) => (await Array.fromAsync(index.list(query))).length,
    (index) => index.count(query),
    (index) => index.count({ ...query, verify: false }),
    (index) => index.count({ ...query, filter: () => true }),
  ];
  return [
    ...reads.map((read) => () => read(collection.index(name))),
    ...reads.map((read) => () => store.transact((tx) => read(collection.in(tx).index(name)))),
    async () => {
      let matched = 0;
      const onProgress = (progress) => ({ matched } = progress);
      await collection.index(name).updateMany({ ...query, onProgress }, (value) => value);
      return matched;
    },
  ];
}

async function assertCount(collection, name, query, expected) {
  for (const run of callsOf(collection, name, query)) assert.equal(await run(), expected, JSON.stringify(query));
}

for (const [kind, schema] of Object.entries({
  typed: schemaOf(z.number()),
  coercing: schemaOf(z.coerce.number(), z.coerce.string()),
  untyped: z.any(),
})) {
  test(`every call refuses a value or a bound of the wrong type, with the ${kind} schema`, async () => {
    const collection = open(schema);
    await collection.put('lacking', { a: 1 });
    await collection.put('k', { a: 42, in: { b: '7' }, tags: ['x'] });
    for (const [name, query, message] of [
      ['a', { where: { a: '42' } }, /"a" must be a number, like the values of the index 'a' of 'c\/': got '42'/],
      ['a', { to: new Date() }, /"to" must be a number.*getTime/],
      ['a', { from: true }, /"from" must be a number/],
      ['a', { from: '9', to: '100' }, /"from" must be a number/],
      ['a', { prefix: '4' }, /"prefix" must be a number/],
      ['a', { from: 0, to: 'z' }, /"to" must be a number, like "from"/],
      ['a', { from: 0, prefix: '4' }, /"prefix" must be a number, like "from"/],
      ['a', { to: Number.NaN }, /got number NaN/],
      ['a', { to: new Date('never') }, /valid Date/],
      ['ab', { where: { a: '42', 'in.b': '7' } }, /"a" must be a number/],
      ['ab', { where: { a: 42, 'in.b': 7 } }, /"in.b" must be a string/],
      ['ab', { where: { a: 42 }, from: 7 }, /"from" must be a string/],
      ['tag', { where: { tags: 1 } }, /"tags" must be a string/],
    ]) {
      for (const run of [...callsOf(collection, name, query), () => collection.index(name).deleteMany(query)])
        await assert.rejects(run, refusal(message));
    }
    await assert.rejects(collection.index('a').get('42'), refusal(/must be a number/));
    const getInTransaction = store.transact((tx) => collection.in(tx).index('a').get('42'));
    await assert.rejects(getInTransaction, refusal(/must be a number/));
    assert.equal(await collection.index('a').get(43), null);
    await assertCount(collection, 'a', { from: 9, to: 2 }, 0);
  });
}

test("a compound index's later field is type-checked even if no entry matches the earlier fields", async () => {
  const collection = open(schemaOf(z.number()));
  await collection.put('k', { a: 1, in: { b: '7' } });
  await assert.rejects(collection.index('ab').page({ where: { a: 2, 'in.b': 7 } }), refusal(/must be a string/));
});

test('a query of any type is accepted if the indexed field has no values', async () => {
  const collection = open(schemaOf(z.number()));
  for (const value of [1, 'x', true]) await assertCount(collection, 'a', { to: value }, 0);
  await collection.put('k', { a: 1 });
  for (const value of [1, 'x', true]) await assertCount(collection, 'ab', { where: { a: 1 }, to: value }, 0);
});

test('in an index with mixed types, a bound selects only values of its own type', async () => {
  const collection = open(z.any());
  for (const a of [true, 1, 2, 'x']) await collection.put(`${a}`, { a, in: { b: a } });
  for (const [query, expected] of [
    [{ from: false }, 1],
    [{ from: 0 }, 2],
    [{ to: 0 }, 0],
    [{ to: 'y' }, 1],
    [{ to: new Date() }, 0],
    [{ where: { a: 'y' } }, 0],
    [{ where: { a: 1, 'in.b': 'x' } }, 0],
  ])
    await assertCount(collection, 'ab', query, expected);
});

test('a type that the schema declares is accepted before an entry has it', async () => {
  const collection = open(schemaOf(z.union([z.number(), z.string()])));
  await collection.put('k', { a: 1 });
  assert.equal(await collection.index('a').get('1'), null);
  await assert.rejects(collection.index('a').get(true), refusal(/must be a number/));
});

test('stale index rows neither cause nor prevent a type error', async () => {
  const fill = async () => {
    await store.transact((tx) => {
      for (let at = 0; at < 300; at += 1)
        void open(z.any())
          .in(tx)
          .put(`stale${at}`, { a: `${at}` });
    });
    await other.delete({ prefix: 'c/stale' });
  };
  await fill();
  assert.equal(await open(z.any()).index('a').get(5), null);
  await open(z.any()).put('number', { a: 1 });
  await assert.rejects(open(z.any()).index('a').deleteMany({ to: 'y' }), refusal(/must be a number/));
  await open(z.any()).put('string', { a: 'z' });
  assert.equal(await open(z.any()).index('a').get('y'), null);
});

test("the type check sees its transaction's own writes", async () => {
  const collection = open(z.any(), store.namespace('tenant/'));
  await store.namespace('tenant/').transact(async (tx) => {
    const joined = collection.in(tx);
    await joined.put('number', { a: 1 });
    await assert.rejects(joined.index('a').get('1'), refusal(/must be a number/));
    await joined.put('string', { a: 'x' });
    assert.equal(await joined.index('a').get('1'), null);
  });
});

test('the type check adds no conflict to a transaction', async () => {
  const collection = open(z.any(), store.namespace('tenant/'));
  const concurrent = open(z.any(), other.namespace('tenant/'));
  await concurrent.put('sample', { a: 5 });
  let runs = 0;
  await store.transact(async (tx) => {
    runs += 1;
    assert.equal(await collection.in(tx).index('a').get(9), null);
    await assert.rejects(collection.in(tx).index('a').get('9'), refusal(/must be a number/));
    if (runs === 1) await Promise.all([concurrent.delete('sample'), concurrent.put('new', { a: 'x' })]);
    tx.put('done', '');
  });
  assert.equal(runs, 1);
});

test('a lookup without a match takes one request if an earlier lookup has checked the same value type', async () => {
  const schema = schemaOf(z.number());
  await open(schema).put('k', { a: 1 });
  await open(schema).index('a').get(2);
  call.mock.resetCalls();
  assert.equal(await open(schema).index('a').get(3), null);
  assert.equal(call.mock.callCount(), 1);
});

test('a lookup succeeds even if the type check is denied access to a sample entry', async () => {
  const collection = open(z.any());
  await collection.put('k', { a: 1 });
  const deny = () => Promise.reject(new RefusedError('permissionDenied', 'denied'));
  call.mock.resetCalls();
  call.mock.mockImplementationOnce(deny, 2);
  assert.deepEqual([await collection.index('a').get(2), call.mock.callCount()], [null, 3]);
});
