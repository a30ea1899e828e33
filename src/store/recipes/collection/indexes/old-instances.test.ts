/** Entries that lack an indexed field, as instances with another schema read them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type } from 'arktype';
import * as v from 'valibot';
import { z } from 'zod';
import { startMember } from './observed-store.fixture.ts';

const { root, connect } = await startMember();
const open = (schema, indexes?, store = connect()) => store.collection('c/', schema, { indexes });
const keysOf = (entries) => Array.fromAsync(entries, ({ key }) => key);
const markerCount = () => root.count({ prefix: '_coterie/index/c%2F/missing' });
const definition = async () => (await root.get('_coterie/index/c%2F/definitions')).json().indexes[0];
const putMany = (collection, length, valueAt) =>
  Promise.all(Array.from({ length }, (_, at) => collection.put(`k${at}`, valueAt(at))));

const Old = z.object({ n: z.number() });
const New = Old.extend({ a: z.string().default('m') });
const onA = { a: { fields: ['a'] } };
const uniqueAN = { a: { fields: ['a', 'n'], unique: true } };

const rename = ({ old, ...rest }) => ({ ...(old !== undefined && { a: old }), ...rest });
const DEFAULTED = {
  zod: New,
  valibot: v.object({ n: v.number(), a: v.optional(v.string(), 'm') }),
  arktype: type({ n: 'number', a: 'string = "m"' }),
};
const RENAMED = {
  zod: z.preprocess(rename, Old.extend({ a: z.string().optional() })),
  valibot: v.pipe(
    v.object({ n: v.number(), a: v.optional(v.string()), old: v.optional(v.string()) }),
    v.transform(rename),
  ),
  arktype: type({ n: 'number', 'a?': 'string', 'old?': 'string' }).pipe(rename),
};
const BeforeRename = Old.extend({ old: z.string().optional() });

for (const library of ['zod', 'valibot', 'arktype']) {
  test(`${library}: every kind of lookup finds an entry stored without its default, in index order`, async () => {
    const store = connect();
    const current = open(DEFAULTED[library], onA, store);
    for (const [key, a] of Object.entries({ first: 'a', k2: 'm', last: 'z' })) await current.put(key, { n: 0, a });
    for (const key of ['k1', 'k3']) await open(Old).put(key, { n: 0 });
    const [index, where, all] = [current.index('a'), { a: 'm' }, ['first', 'k1', 'k2', 'k3', 'last']];
    for (const [order, expected] of [
      ['ascend', all],
      ['descend', all.toReversed()],
    ]) {
      const keys = [];
      for (let cursor: string | null | undefined; cursor !== null;) {
        const page = await index.page({ order, limit: 1, cursor });
        keys.push(...page.entries.map(({ key }) => key));
        ({ cursor } = page);
      }
      assert.deepEqual(keys, expected);
    }
    assert.deepEqual([await index.count({ where }), await index.count({ where, verify: false })], [3, 3]);
    assert.equal(await store.transact((tx) => current.in(tx).index('a').count({ from: 'b', to: 'n' })), 3);
    assert.equal(await index.updateMany({ where, filter: (_, key) => key === 'k1' }, (each) => ({ ...each, n: 1 })), 1);
    assert.equal(await markerCount(), 1);
    assert.deepEqual([await index.deleteMany({ where }), await markerCount()], [3, 0]);
  });

  test(`${library}: a unique index on a defaulted field rejects duplicates from old and new instances`, async () => {
    const [old, current] = [open(Old), open(DEFAULTED[library], uniqueAN)];
    await current.put('new', { n: 1 });
    await old.put('old', { n: 2 });
    for (const writer of [old, current])
      for (const n of [1, 2]) await assert.rejects(writer.put('twin', { n }), { code: 'uniqueViolation' });
    assert.equal((await current.index('a').get({ a: 'm', n: 2 })).key, 'old');
    await old.put('old', { n: 3 });
    await current.put('twin', { n: 2 });
  });

  test(`${library}: a renamed optional field is found and stays unique, among entries that have neither name`, async () => {
    const [old, current] = [open(BeforeRename), open(RENAMED[library], { a: { fields: ['a'], unique: true } })];
    await current.put('new', { n: 0, a: 'x' });
    await putMany(old, 40, (n) => ({ n }));
    assert.equal(await current.index('a').get('y'), null);
    await old.put('old', { n: 0, old: 'y' });
    assert.equal((await current.index('a').get('y')).key, 'old');
    for (const value of ['x', 'y']) {
      await assert.rejects(old.put('twin', { n: 0, old: value }), { code: 'uniqueViolation' });
      await assert.rejects(current.put('twin', { n: 0, a: value }), { code: 'uniqueViolation' });
    }
    await current.index('a').build();
    assert.deepEqual((await root.get('c/old')).json(), { n: 0, a: 'y' });
  });
}

test('with generated defaults in a unique index, old instances can write, and their entries are found', async () => {
  for (const generate of [Date.now, () => new Date().toISOString(), () => crypto.randomUUID()]) {
    await root.delete({ all: true });
    const current = open(Old.extend({ a: z.any().default(generate) }), uniqueAN);
    await current.put('new', { n: 1 });
    for (const key of ['k1', 'k2']) await open(Old).put(key, { n: 0 });
    assert.equal((await definition()).fills, undefined);
    assert.deepEqual((await keysOf(current.index('a').list())).sort(), ['k1', 'k2', 'new']);
  }
});

test('paging past an entry whose indexed field has a generated default fails until a build stores that default', async () => {
  let time = 0;
  const current = open(Old.extend({ a: z.number().default(() => ++time) }), onA);
  await current.put('new', { n: 0 });
  await putMany(open(Old), 2, (n) => ({ n }));
  const index = current.index('a');
  const secondPage = async (order) => index.page({ order, cursor: (await index.page({ order, limit: 2 })).cursor });
  for (const order of ['ascend', 'descend']) await assert.rejects(secondPage(order), { code: 'indexNotReady' });
  await index.build();
  assert.equal((await secondPage('ascend')).entries.length, 1);
});

test('a nested default applies where the schema fills it in, and not to null or a missing object', async () => {
  const schema = (city) => Old.extend({ in: z.object({ city }).optional() });
  const indexes = { a: { fields: ['in.city', 'n'], unique: true } };
  const [old, current] = [
    open(schema(z.string().nullish())),
    open(schema(z.string().nullable().default('x')), indexes),
  ];
  await current.put('new', { n: 1, in: {} });
  for (const [key, value] of Object.entries({ none: {}, null: { in: { city: null } }, old: { n: 2, in: {} } }))
    await old.put(key, { n: 1, ...value });
  await assert.rejects(old.put('twin', { n: 1, in: {} }), { code: 'uniqueViolation' });
  assert.deepEqual(await keysOf(current.index('a').list()), ['new', 'old']);
});

test("a field that comes from a whole object's default is found by lookups, and stays unique", async () => {
  const schema = Old.extend({ in: z.object({ city: z.string() }).default({ city: 'x' }) });
  const current = open(schema, { a: { fields: ['in.city', 'n'], unique: true } });
  await current.put('new', { n: 1 });
  await open(Old).put('old', { n: 2 });
  await assert.rejects(open(Old).put('twin', { n: 1 }), { code: 'uniqueViolation' });
  assert.deepEqual(await keysOf(current.index('a').list()), ['new', 'old']);
});

test('a default added after the index applies to existing entries, before the new schema writes', async () => {
  for (const includeMissing of [false, true]) {
    await root.delete({ all: true });
    const indexes = { a: { fields: ['a'], includeMissing } };
    const old = open(Old.extend({ a: z.string().optional() }), indexes);
    await old.put('k', { n: 0 });
    assert.deepEqual(
      await keysOf(
        open(New, indexes)
          .index('a')
          .list({ where: { a: 'm' } }),
      ),
      ['k'],
    );
    assert.deepEqual(await keysOf(open(New, indexes).index('a').list()), ['k']);
    assert.equal(await old.index('a').count(), Number(includeMissing));
  }
});

test('if a new default makes two entries equal, their lookup is refused, and a build reports them', async () => {
  const old = open(Old.extend({ a: z.string().optional() }), uniqueAN);
  for (const key of ['k1', 'k2']) await old.put(key, { n: 0 });
  const current = open(New, uniqueAN);
  await assert.rejects(current.index('a').get({ a: 'm', n: 0 }), { code: 'uniqueViolation' });
  await assert.rejects(current.put('k3', { n: 0 }), { code: 'uniqueViolation' });
  await assert.rejects(current.index('a').build(), { code: 'indexBuildFailed', message: /'k2'/ });
  await current.index('a').build({ onProblem: ({ key }) => current.put(key, { n: 1 }) });
  assert.equal((await current.index('a').get({ a: 'm', n: 0 })).key, 'k1');
});

test("an old instance's write is rejected if only the new schema can compute its unique value", async () => {
  const slugged = z
    .object({ title: z.string(), a: z.string().optional() })
    .transform((value) => ({ ...value, a: value.a ?? value.title.toLowerCase() }));
  await open(slugged, { a: { fields: ['a'], unique: true } }).put('new', { title: 'T' });
  const old = open(z.object({ title: z.string() }));
  await assert.rejects(old.put('twin', { title: 't' }), { code: 'invalidValue', message: /compute this field/ });
});

test('a build stores the fallback of a missing indexed field, and keeps the other fields', async () => {
  const current = open(Old.extend({ a: z.string().catch('m'), b: z.enum(['known']).catch('known') }), onA);
  await current.put('first', { n: 0 });
  await open(z.any()).put('k', { n: 0, b: 'newer' });
  assert.equal(await current.index('a').count({ where: { a: 'm' } }), 2);
  await current.index('a').build();
  assert.deepEqual([(await root.get('c/k')).json(), await markerCount()], [{ n: 0, b: 'newer', a: 'm' }, 0]);
});

test('a migration stores the generated defaults of more than 1,000 entries of a unique index', async () => {
  const current = open(Old.extend({ a: z.string().default(() => crypto.randomUUID()) }), uniqueAN);
  await current.put('first', { n: 0 });
  await putMany(open(Old), 1_001, (n) => ({ n }));
  await assert.rejects(current.put('second', { n: 0 }), { code: 'indexNotReady' });
  assert.equal(await current.migrate((stored) => stored), 1_001);
  assert.deepEqual([await current.index('a').count(), await markerCount()], [1_002, 0]);
});

test("after a schema drops a unique field's default and the index is rebuilt, several entries may omit the field", async () => {
  await open(New, uniqueAN).put('first', { n: 0 });
  const current = open(Old.extend({ a: z.string().optional() }), uniqueAN);
  await current.index('a').build();
  for (const key of ['k1', 'k2']) await current.put(key, { n: 0 });
});

test('any number of entries may lack an optional indexed field, at no extra cost to lookups', async () => {
  let requests = 0;
  const store = connect(() => (requests += 1));
  const schema = Old.extend({ a: z.string().optional() });
  const index = () => open(schema, uniqueAN, store).index('a');
  await open(schema, uniqueAN).put('first', { n: 0, a: 'x' });
  await putMany(open(Old), 1_100, (n) => ({ n }));
  assert.equal(await index().count(), 1);
  requests = 0;
  await index().get({ a: 'x', n: 0 });
  assert.equal(requests, 2);
});

test('lookups are rejected if over 1,000 entries lack a stored default, until a build or write stores it', async () => {
  const current = open(New, uniqueAN);
  const index = current.index('a');
  await current.put('first', { n: -1 });
  await putMany(open(Old), 1_001, (n) => ({ n }));
  await assert.rejects(index.count(), { code: 'indexNotReady', message: /migrate\(.*build\(\)/ });
  await current.put('k0', { n: 0 });
  assert.equal(await index.count(), 1_002);
  await index.build();
  assert.deepEqual([await index.count(), await markerCount(), (await definition()).shapes], [1_002, 0, undefined]);
});

test('an index definition records a bounded number of field-name combinations, and entries with others are still counted', async () => {
  await open(New, onA).put('first', { n: 0 });
  const loose = open(z.any());
  for (let n = 0; n < 140; n += 1) await loose.put(`k${n}`, { n, [`field${n}`]: 0 });
  assert.deepEqual([(await definition()).shapes.length, await open(New, onA).index('a').count()], [129, 141]);
  await loose.deleteMany({ prefix: 'k' });
  assert.equal(await markerCount(), 0);
});

test("the index's record that an entry lacks the field expires with the entry, is ignored if stale, and is deleted by build or dropIndex", async () => {
  const [old, current] = [open(Old), open(New, onA)];
  await current.put('first', { n: 0 });
  const lease = await root.lease(60);
  await old.put('leased', { n: 0 }, { lease });
  await lease.close();
  assert.equal(await markerCount(), 0);
  await putMany(old, 2, (n) => ({ n }));
  await root.delete('c/k0');
  await root.put('c/k1', '{"n":0,"a":"z"}');
  assert.equal(await current.index('a').count({ where: { a: 'm' } }), 1);
  await current.index('a').build();
  assert.equal(await markerCount(), 0);
  await old.put('k', { n: 0 });
  await current.dropIndex('a');
  assert.equal(await markerCount(), 0);
});

test("a build stores a pre-existing entry's default, or marks the field as missing if there is no default", async () => {
  for (const [schema, stored] of [
    [New, { n: 0, a: 'm' }],
    [Old.extend({ a: z.string().optional() }), { n: 0 }],
  ]) {
    await root.delete({ all: true });
    await open(Old).put('k', { n: 0 });
    await open(schema, onA).index('a').build();
    assert.deepEqual([(await root.get('c/k')).json(), await open(New, onA).index('a').count()], [stored, 1]);
  }
});

test("count({ verify: false }) excludes an entry whose unique value comes only from another schema's default", async () => {
  const old = open(Old.extend({ a: z.string().optional() }), uniqueAN);
  await open(New, uniqueAN).put('new', { n: 0 });
  await old.put('old', { n: 1 });
  assert.equal(await old.index('a').count({ verify: false }), 1);
});

test('a value that the schema derives from an entry is never recorded as a default', async () => {
  const Contact = z.object({ contact: z.object({ email: z.email() }), a: z.string().optional() });
  for (const derive of [({ a, contact }) => a ?? contact.email, ({ contact }) => contact.email.split('@')[1]]) {
    await root.delete({ all: true });
    const schema = Contact.transform((value) => ({ ...value, a: derive(value) }));
    const current = open(schema, { a: { fields: ['a'], unique: true } });
    await current.put('k', { contact: { email: 'administrator@example.com' } });
    assert.deepEqual((await definition()).fills, [{ field: 'a', missing: 'a', type: 'computed' }]);
  }
});

test('an entry that fails a .catch() field is indexed by its stored value, until a migration stores the fallback', async () => {
  const schema = Old.extend({ a: z.enum(['m']).catch('m') });
  const current = open(schema, onA);
  const countOf = (a) => current.index('a').count({ where: { a } });
  await current.index('a').build();
  await open(z.any()).put('k', { n: 0, a: 'other' });
  assert.deepEqual([await countOf('other'), await countOf('m')], [1, 0]);
  await assert.rejects(current.index('a').build(), { code: 'indexBuildFailed', message: /fallback/ });
  await current.migrate((stored) => schema.parse(stored));
  assert.deepEqual([await countOf('other'), await countOf('m')], [0, 1]);
});

test('a field that the schema fills in only for some values of other fields is found after a build', async () => {
  const schema = Old.extend({ a: z.string().optional() }).transform((old) => (old.n > 0 ? { a: 'm', ...old } : old));
  const index = open(schema, onA).index('a');
  await index.build();
  await open(Old).put('unfilled', { n: 0 });
  assert.equal(await index.count(), 0);
  await open(Old).put('filled', { n: 1 });
  await index.build();
  assert.deepEqual(await keysOf(index.list()), ['filled']);
});
