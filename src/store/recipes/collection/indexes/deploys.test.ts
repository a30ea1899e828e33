/** Schemas that change indexed fields, and instances that disagree about the indexes or the schema. */
import assert from 'node:assert/strict';
import { after, beforeEach, test } from 'node:test';
import { z } from 'zod';
import { collectWarnings } from '../../../client/kv/warnings.fixture.ts';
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
const codes = (warnings) => warnings.map(({ code }) => code);
const keysOf = (entries) => Array.fromAsync(entries, ({ key }) => key);
const onA = { a: { fields: ['a'] } };
const uniqueA = { a: { fields: ['a'], unique: true } };

test('a writer stores the output of the fields that its indexes use, and of no others', async () => {
  const lower = z.string().toLowerCase();
  const schema = z.object({ a: lower, b: lower, tags: z.array(lower), in: z.object({ at: z.coerce.date() }) });
  const collection = open(schema, { ...uniqueA, tag: { fields: ['tags', 'in.at'], arrayField: 'tags' } });
  const value = { a: 'A', b: 'B', tags: ['X'], in: { at: '2027-01-01' } };
  await collection.put('first', { ...value, a: '' });
  requests = 0;
  await collection.put('k', value);
  assert.equal(requests, 2);
  assert.deepEqual(await stored('k'), { a: 'a', b: 'B', tags: ['x'], in: { at: '2027-01-01T00:00:00.000Z' } });
  await assert.rejects(collection.put('twin', value), { code: 'uniqueViolation' });
  await store.transact((tx) => collection.in(tx).update('k', (old) => ({ ...old, a: 'NEW' })));
  assert.equal((await collection.index('a').get('new')).key, 'k');
});

test('an output is stored even if it is a fallback, a limit or nothing', async () => {
  for (const [field, given, expected] of [
    [z.enum(['x']).catch('x'), 'y', { a: 'x' }],
    [z.number().transform((a) => Math.min(a, 9)), 50, { a: 9 }],
    [z.preprocess((a) => a || undefined, z.string().optional()), '', {}],
  ]) {
    await open(z.object({ a: field }), onA).put('k', { a: given });
    assert.deepEqual(await stored('k'), expected);
  }
});

test('a computed or stripped field, and an output that the schema changes again, are refused', async () => {
  const computed = z.object({ sealed: z.string() }).transform((value) => ({ ...value, a: `open ${value.sealed}` }));
  for (const [schema, value] of [
    [computed, { sealed: 's' }],
    [computed, { sealed: 's', a: 'given' }],
    [z.object({}), { a: 'given' }],
    [z.object({ a: z.number().transform((a) => a * 100) }), { a: 1 }],
  ])
    await assert.rejects(open(schema, onA).put('k', value), { code: 'invalidValue', message: /a: the schema/ });
});

test('a write skips a non-unique index that it does not declare and cannot maintain', async (t) => {
  const warnings = collectWarnings(t);
  const schema = z.object({ a: z.string().toLowerCase(), b: z.unknown().optional() });
  const [old, canary] = [open(schema, {}), open(schema, { ...onA, b: { fields: ['b'] } })];
  await canary.put('k', { a: 'x', b: 1 });
  await old.put('fits', { a: 'y', b: 2 });
  assert.deepEqual(warnings, []);
  for (const _ of [1, 2]) await old.put('k', { a: 'X', b: [] });
  assert.deepEqual([await stored('k'), codes(warnings)], [{ a: 'X', b: [] }, ['indexSkipped', 'indexSkipped']]);
  assert.equal(await store.count({ prefix: '_coterie/index/c%2F/v1/' }), 2);
  await assert.rejects(canary.index('a').build(), { code: 'indexBuildFailed' });
  assert.deepEqual(await keysOf(canary.index('a').list()), ['fits']);
  await canary.updateMany({ all: true }, (value) => ({ ...value, b: 1 }));
  await canary.updateMany({ all: true }, (value) => value);
  await canary.index('a').build();
  assert.deepEqual(await keysOf(canary.index('a').list()), ['k', 'fits']);
});

test('a unique index is never skipped', async () => {
  const schema = z.object({ a: z.string().toLowerCase() });
  await open(schema, uniqueA).put('k', { a: 'x' });
  await assert.rejects(open(schema, {}).put('twin', { a: 'X' }), { code: 'invalidValue' });
});

test('the rows of an undeclared index never make a transaction too large, and a bulk call keeps them', async (t) => {
  const warnings = collectWarnings(t);
  const schema = z.object({ a: z.array(z.string()) });
  const [old, canary] = [open(schema, {}), open(schema, { a: { fields: ['a'], arrayField: 'a' } })];
  const value = { a: Array.from({ length: 100 }, (_, at) => `${at}`.padEnd(1_000, 'x')) };
  const putAll = (collection) =>
    store.transact((tx) => Promise.all(Array.from({ length: 11 }, (_, at) => collection.in(tx).put(`${at}`, value))));
  await canary.index('a').build();
  await assert.rejects(putAll(canary), { code: 'requestTooLarge' });
  await putAll(old);
  assert.deepEqual([await old.count(), codes(warnings)], [11, ['indexSkipped']]);
  await old.updateMany({ all: true }, ({ a }) => ({ a: a.map((each) => `${each}!`) }));
  assert.equal(await canary.index('a').count({ where: { a: `${value.a[0]}!` } }), 11);
});

test('an index warns that it hides an entry, unless that is declared or no query can tell', async (t) => {
  const warnings = collectWarnings(t);
  const schema = z.object({ a: z.string().optional(), b: z.number().nullish(), c: z.array(z.string()).optional() });
  const fields = ['a', 'b'];
  const quiet = open(schema, {
    sparse: { fields, includeMissing: false },
    full: { fields, includeMissing: true },
    first: { fields: ['b', 'a'] },
    array: { fields: ['a', 'c'], arrayField: 'c' },
    unique: { fields, unique: true },
  });
  await quiet.put('k', { a: 'x', b: null });
  await quiet.index('unique').count({ where: { a: 'x' }, from: 0 });
  assert.deepEqual(warnings, []);
  await quiet.index('unique').count({ where: { a: 'x' } });
  await open(schema, { built: { fields } }).index('built').build();
  await open(schema, { written: { fields } }).put('k', { a: 'x' });
  assert.deepEqual(codes(warnings), new Array(3).fill('indexHidesEntries'));
});

test('the writer and the reader of an entry without a defaulted field both warn', async (t) => {
  const Old = z.object({ n: z.number() });
  const New = Old.extend({ a: z.string().default('open'), b: z.string().optional() });
  const indexes = { ...onA, b: { fields: ['b'] } };
  let warnings = collectWarnings(t);
  await open(Old, {}).put('older', { n: 0 });
  const current = open(New, indexes);
  await current.get('older');
  await current.updateMany({ all: true }, (value) => value);
  for (const name of ['a', 'b']) await current.index(name).build();
  await current.get('older');
  assert.deepEqual(warnings, []);
  await open(Old, {}).put('k', { n: 1 });
  assert.deepEqual(codes(warnings), ['indexMissesDefault']);
  warnings = collectWarnings(t);
  const restarted = open(New, indexes);
  await restarted.get('k');
  assert.deepEqual([await restarted.index('a').count(), codes(warnings)], [1, ['indexMissesDefault']]);
  await current.updateMany({ all: true }, (value) => value);
  assert.equal(await current.index('a').count(), 2);
});

test('a write warns of a unique index that is not built, except during its build', async (t) => {
  const warnings = collectWarnings(t);
  const schema = z.object({ a: z.string() });
  for (const key of ['k', 'twin']) await open(schema, {}).put(key, { a: 'x' });
  const built = open(schema, uniqueA);
  await built.index('a').build({ onProblem: ({ key }) => built.put(key, { a: key }) });
  await open(schema, { ...uniqueA, plain: { fields: ['a'] } }).put('l', { a: 'l' });
  assert.deepEqual(warnings, []);
  await open(schema, { unbuilt: uniqueA.a }).put('m', { a: 'm' });
  assert.deepEqual(codes(warnings), ['indexNotBuilt']);
});

test('an index on a field that the schema lacks warns, and one on a field that a value lacks does not', async (t) => {
  const shape = { email: z.string(), note: z.string().optional(), in: z.object({ city: z.string() }).optional() };
  const value = { email: 'x', in: { city: 'y' } };
  const variants = [z.object({ email: z.literal('x') }), z.object({ email: z.literal('y'), other: z.number() })];
  const Lines = z.object({ lines: z.array(z.object({ sku: z.string() })) });
  for (const [schema, field, given, advice] of [
    [z.object(shape), 'emial', value, /mean "email"/],
    [z.object(shape), 'in.cty', value, /mean "in.city"/],
    [z.strictObject(shape), 'owner', value, /Correct the name/],
    [z.looseObject(shape), 'Email', value, /mean "email"/],
    [Lines, 'lines.sku', { lines: [] }, /is an array/],
    [z.object(shape), 'note', value],
    [z.object(shape), 'in.city', { email: 'x' }],
    [z.looseObject(shape), 'owner', value],
    [z.any(), 'owner', value],
    [z.any().transform(async (any) => any), 'when', value],
    [z.union(variants), 'other', { email: 'x' }],
    [z.discriminatedUnion('email', variants), 'other', { email: 'x' }],
  ]) {
    await other.delete({ all: true });
    const warnings = collectWarnings(t);
    await open(schema, { index: { fields: [field] } }).put('k', given);
    assert.deepEqual(codes(warnings), advice ? ['unknownIndexField'] : [], field);
    if (advice) assert.match(warnings[0].message, advice);
  }
});

test('updateMany stores the output of an indexed field that it does not change, before and after a build', async (t) => {
  collectWarnings(t);
  const schema = z.object({ a: z.string().toLowerCase(), b: z.string().toLowerCase() });
  const [old, current] = [open(schema, {}), open(schema, onA)];
  for (const key of ['unregistered', 'ready']) {
    await old.put(key, { a: 'X', b: 'Y' });
    assert.equal(await current.updateMany({ all: true }, (value) => value), 1);
    assert.deepEqual(await stored(key), { a: 'x', b: 'Y' });
    await current.index('a').build();
  }
  assert.equal(await current.index('a').count({ where: { a: 'x' } }), 2);
});

test('a write that skips an index warns, even if it keeps the field and the index is being built', async (t) => {
  const old = open(z.object({ a: z.string().toLowerCase(), b: z.number().optional() }), {});
  await old.put('k', { a: 'X' });
  const indexes = { ab: { fields: ['a', 'b'], includeMissing: false } };
  await open(z.any(), indexes).put('other', { a: 'y', b: 1 });
  const warnings = collectWarnings(t);
  await old.put('k', { a: 'X', b: 1 });
  assert.deepEqual(codes(warnings), ['indexSkipped']);
});

test('a write does not warn of a skipped index in which its entry needs no row', async (t) => {
  const old = open(z.object({ a: z.string().toLowerCase(), b: z.array(z.number()).optional() }), {});
  await open(z.any(), { ab: { fields: ['a', 'b'], arrayField: 'b' } }).put('k', { a: 'x', b: [1] });
  const warnings = collectWarnings(t);
  for (const value of [{ a: 'X' }, { a: 'X' }, { a: 'Y', b: [] }]) await old.put('k', value);
  assert.deepEqual([await store.count({ prefix: '_coterie/index/c%2F/v' }), warnings], [0, []]);
  await old.put('k', { a: 'X', b: [1] });
  assert.deepEqual(codes(warnings), ['indexSkipped']);
});

test('a reader warns of an entry without a defaulted field that is older than the latest definition', async (t) => {
  const Old = z.object({ a: z.string().optional() });
  await open(Old, onA).put('k', {});
  await open(Old, { ...onA, later: onA.a }).put('l', { a: 'x' });
  const warnings = collectWarnings(t);
  const current = open(z.object({ a: z.string().default('open') }), onA);
  assert.equal(await current.index('a').count(), 1);
  await current.get('k');
  assert.deepEqual(codes(warnings), ['indexMissesDefault']);
});

test('a build names the rewrite that keeps TTLs, and does not warn of the entries that it has corrected', async (t) => {
  const Old = z.object({ n: z.number() });
  const current = open(Old.extend({ a: z.string().default('open') }), onA);
  await open(Old, {}).put('older', { n: 0 });
  await current.put('canary', { n: 1 });
  await open(Old, {}).put('during the deploy', { n: 2 });
  const warnings = collectWarnings(t);
  const { message } = await current
    .index('a')
    .build()
    .then(assert.fail, (error) => error);
  await current.updateMany({ all: true }, (value) => value);
  await current.index('a').build();
  assert.deepEqual([await current.index('a').count(), warnings], [3, []]);
  assert.match(message, /updateMany\(/);
  assert.doesNotMatch(message, /put\(/);
});

const OldStatus = z.enum(['due', 'paid']).catch('due');
const viewed = (value) => ({ ...value, views: value.views + 1 });

test('an update keeps an indexed value for which its schema has only a fallback', async () => {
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

test('updateMany stores a fallback only for an entry that its function returns unchanged', async (t) => {
  collectWarnings(t);
  const schema = z.object({ a: OldStatus, views: z.number(), id: z.number().default(Math.random) });
  const old = open(
    schema.transform((value) => ({ ...value, secret: 's' })),
    onA,
  );
  for (const key of ['changed', 'same']) await open(z.any(), onA).put(key, { a: 'refunded', views: 0 });
  await old.updateMany({ all: true }, ({ secret: _, ...value }, key) => (key === 'same' ? value : viewed(value)));
  assert.deepEqual([(await stored('changed')).a, (await stored('same')).a], ['refunded', 'due']);
});

test('an update still stores defaults, converted shapes, and the output for what it gives or repairs', async () => {
  const lower = z.string().toLowerCase();
  for (const [field, before, change, after] of [
    [z.string().default('due'), undefined, viewed, 'due'],
    [z.coerce.number(), '5', viewed, 5],
    [OldStatus, 7, viewed, 'due'],
    [lower, 'X', (value) => ({ ...value, a: 'X' }), 'x'],
    [lower, 7, viewed, 'repaired'],
  ]) {
    await open(z.any(), onA).put('k', { a: before, views: 0 });
    const repair = (value) => ({ ...value, a: 'REPAIRED' });
    await open(z.object({ a: field, views: z.number() }), onA).update('k', change, { repair });
    assert.equal((await stored('k')).a, after);
  }
});

test('an update is refused if it makes the schema change an indexed field that it keeps', async () => {
  const schema = z.object({ a: z.number(), max: z.number() }).transform(({ a, max }) => ({ a: Math.min(a, max), max }));
  await open(schema, onA).put('k', { a: 5, max: 9 });
  await assert.rejects(
    open(schema, onA).update('k', ({ a }) => ({ a, max: 1 })),
    { code: 'invalidValue' },
  );
});
