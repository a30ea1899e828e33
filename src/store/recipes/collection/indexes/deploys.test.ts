/** Schemas that change indexed fields, and instances that disagree about the indexes or the schema. */
import assert from 'node:assert/strict';
import { after, beforeEach, test } from 'node:test';
import { z } from 'zod';
import { EmbeddedBackend } from '../../../embedded/member/embedded.ts';
import { BackedStore } from '../../../facade/backed-store.ts';
import { outliving } from '../../embedded.fixture.ts';

const backend = await EmbeddedBackend.start(null, 'a');
const other = new BackedStore(backend);
let requests = 0;
const store = new BackedStore({
  ...outliving(backend),
  call(request, signal) {
    requests += 1;
    return backend.call(request, signal);
  },
});
after(() => other.close());
beforeEach(() => other.delete({ all: true }));

const open = (schema, indexes) => store.collection('c/', schema, { indexes });
const stored = async (key) => (await store.get(`c/${key}`)).json();
const keysOf = (entries) => Array.fromAsync(entries, ({ key }) => key);
const onA = { a: { fields: ['a'] } };
const uniqueA = { a: { fields: ['a'], unique: true } };
const viewed = (value) => ({ ...value, views: value.views + 1 });

test('an index uses the output of the schema', async () => {
  const lower = z.string().toLowerCase();
  const schema = z.object({ a: lower, tags: z.array(lower), in: z.object({ at: z.coerce.date() }) });
  const collection = open(schema, { ...uniqueA, tag: { fields: ['tags', 'in.at'], arrayField: 'tags' } });
  const value = { a: 'A', tags: ['X'], in: { at: '2027-01-01' } };
  await collection.put('first', { ...value, a: '' });
  requests = 0;
  await collection.put('k', value);
  assert.equal(requests, 2);
  assert.deepEqual(await stored('k'), { a: 'a', tags: ['x'], in: { at: '2027-01-01T00:00:00.000Z' } });
  for (const writer of [collection, open(schema)])
    await assert.rejects(writer.put('twin', value), { code: 'uniqueViolation' });
  await store.transact((tx) => collection.in(tx).update('k', (old) => ({ ...old, a: 'NEW' })));
  assert.equal((await collection.index('a').get('new')).key, 'k');
});

test('an indexed computed field is stored, even by a collection that does not declare the index', async () => {
  const schema = z.object({ name: z.string() }).transform((value) => ({ ...value, a: value.name.toLowerCase() }));
  await open(schema, uniqueA).put('declared', { name: 'Ada' });
  await open(schema).put('undeclared', { name: 'Bob' });
  assert.deepEqual(await stored('undeclared'), { name: 'Bob', a: 'bob' });
  await assert.rejects(open(schema).put('twin', { name: 'ADA' }), { code: 'uniqueViolation' });
  assert.deepEqual(await keysOf(open(schema, uniqueA).index('a').list()), ['declared', 'undeclared']);
});

test("a put is rejected if the schema's conversion would make an indexed value unfindable", async () => {
  const schema = z.object({ a: z.string().transform(Number) });
  await assert.rejects(open(schema, onA).put('k', { a: '5' }), { code: 'invalidValue', message: /a: the schema/ });
});

test('a put of an unindexable value is rejected even without declaring the index, but an update preserves a stored one', async () => {
  const schema = z.object({ a: z.unknown(), views: z.number() });
  await open(schema).put('older', { a: {}, views: 0 });
  await open(schema, onA).put('canary', { a: 1, views: 0 });
  for (const writer of [open(schema), open(schema, onA)]) {
    await assert.rejects(writer.put('k', { a: {}, views: 0 }), { code: 'invalidValue' });
    await writer.update('older', viewed);
  }
  assert.deepEqual(await stored('older'), { a: {}, views: 2 });
});

test('a transaction is rejected if the rows of an undeclared index make it too large', async () => {
  const schema = z.object({ a: z.array(z.string()) });
  await open(schema, { a: { fields: ['a'], arrayField: 'a' } })
    .index('a')
    .build();
  const value = { a: Array.from({ length: 100 }, (_, at) => `${at}`.padEnd(1_000, 'x')) };
  const putAll = (tx) => Promise.all(Array.from({ length: 11 }, (_, at) => open(schema).in(tx).put(`${at}`, value)));
  await assert.rejects(store.transact(putAll), { code: 'requestTooLarge' });
});

test("an indexed field stores the schema's output, even a fallback, a clamped value or undefined", async () => {
  for (const [field, given, expected] of [
    [z.enum(['x']).catch('x'), 'y', { a: 'x' }],
    [z.number().transform((a) => Math.min(a, 9)), 50, { a: 9 }],
    [z.preprocess((a) => a || undefined, z.string().optional()), '', {}],
  ]) {
    await open(z.object({ a: field }), onA).put('k', { a: given });
    assert.deepEqual(await stored('k'), expected);
  }
});

const OldStatus = z.enum(['due', 'paid']).catch('due');

test('an update preserves an indexed value that its schema replaces with a fallback', async () => {
  const schema = z.object({ a: OldStatus, in: z.object({ tags: z.array(OldStatus) }), views: z.number() });
  const indexes = { ...uniqueA, tag: { fields: ['in.tags', 'views'], arrayField: 'in.tags' } };
  const [old, current] = [open(schema, indexes), open(z.any(), indexes)];
  const value = { a: 'refunded', in: { tags: ['paid', 'new'] }, views: 0 };
  for (const update of [
    () => old.update('k', viewed),
    () => open(schema, {}).update('k', viewed),
    () => store.transact((tx) => old.in(tx).update('k', viewed)),
    () => old.updateMany({ all: true }, viewed),
    () => old.index('a').updateMany({ all: true }, (each) => Object.assign(each, { views: 1 })),
  ]) {
    await current.put('k', value);
    await update();
    await old.update('k', (same) => same);
    assert.deepEqual(await stored('k'), { ...value, views: 1 });
    assert.equal((await current.index('a').get('refunded')).key, 'k');
    assert.equal(await current.index('tag').count({ where: { 'in.tags': 'new', views: 1 } }), 1);
  }
  await old.update('k', (each) => ({ ...each, a: 'paid', in: { tags: each.in.tags.slice(1) } }));
  assert.deepEqual(await stored('k'), { a: 'paid', in: { tags: ['new'] }, views: 1 });
});

test("old and new schemas can write and look up during a unique field's rename, with over 1,000 entries", async () => {
  await store.transact((tx) => {
    for (let at = 0; at <= 1_000; at += 1) tx.put(`c/${at}`, JSON.stringify({ a: `v${at}` }));
  });
  const Stored = z.object({ a: z.string().optional(), b: z.string().optional() });
  const First = Stored.transform(({ a, b }) => ({ a: a ?? b, b: a ?? b }));
  const Second = Stored.transform(({ a, b }) => ({ a: b ?? a, b: b ?? a }));
  const [first, second] = [open(First, uniqueA), open(Second, { b: { fields: ['b'], unique: true } })];
  await first.index('a').build();
  await second.index('b').build();
  await first.update('1', (old) => ({ ...old, a: 'first' }));
  await second.update('2', (old) => ({ ...old, b: 'second' }));
  assert.equal((await second.index('b').get('first')).key, '1');
  assert.equal((await first.index('a').get('second')).key, '2');
  await assert.rejects(first.put('twin', { a: 'second' }), { code: 'uniqueViolation' });
  await assert.rejects(second.put('twin', { b: 'first' }), { code: 'uniqueViolation' });
});
