import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../exports/coterie.ts';
import { collectWarnings } from '../../client/kv/warnings.fixture.ts';
import { CollectionCaches } from './caches.ts';
import { definitionKeys } from './indexes/definitions.ts';

const User = z.object({ email: z.string(), role: z.string().default('member') });
const indexes = { email: { fields: ['email'], unique: true }, role: { fields: ['role'] } };

function counting(schema) {
  const counted = { runs: 0 };
  const validate = (value) => {
    counted.runs += 1;
    return schema['~standard'].validate(value);
  };
  return Object.assign(counted, { '~standard': { version: 1, vendor: 'test', validate } });
}

const usersOf = (store, tenant, schema = User, declared = indexes) =>
  store.namespace(`${tenant}/`).collection('users/', schema, { indexes: declared });

test("a new collection object runs its schema as often as a kept one, but no store uses another's trials", async () => {
  const schema = counting(User);
  const runsOfPut = async (users, key) => {
    schema.runs = 0;
    await users.put(key, { email: key });
    return schema.runs;
  };
  await using store = await open(':memory:');
  const kept = usersOf(store, 'a', schema);
  const first = await runsOfPut(kept, 'ada');
  const later = await runsOfPut(kept, 'bob');
  assert.ok(later < first, `${later} runs after ${first}`);
  assert.equal(await runsOfPut(usersOf(store, 'b', schema), 'ada'), later);

  await using other = await open(':memory:');
  assert.equal(await runsOfPut(usersOf(other, 'a', schema), 'ada'), first);
});

test('namespaces whose first writes are concurrent, or later, all store the same definitions', async () => {
  await using store = await open(':memory:');
  await Promise.all(['a', 'b'].map((tenant) => usersOf(store, tenant).put('ada', { email: 'ada' })));
  await usersOf(store, 'c').put('ada', { email: 'ada' });
  for (const tenant of ['a', 'b', 'c']) {
    const { valueText } = await store.get(`${tenant}/${definitionKeys('users/')[0]}`);
    assert.deepEqual(JSON.parse(valueText).indexes[1].defaulted, ['role'], tenant);
  }
});

test("a write does not wait for another collection's trial, and does not take it for finished", async () => {
  await using store = await open(':memory:');
  const [reached, released] = [Promise.withResolvers(), Promise.withResolvers()];
  const validate = async (value) => {
    if (value.email === 'slow' && value.role === undefined) {
      reached.resolve();
      await released.promise;
    }
    return User['~standard'].validate(value);
  };
  const schema = { '~standard': { version: 1, vendor: 'test', validate } };
  const slow = usersOf(store, 'a', schema).put('ada', { email: 'slow', role: 'admin' });
  await reached.promise;
  await usersOf(store, 'b', schema).put('ada', { email: 'ada', role: 'admin' });
  released.resolve();
  await slow;
  const { valueText } = await store.get(`b/${definitionKeys('users/')[0]}`);
  assert.deepEqual(JSON.parse(valueText).indexes[1].defaulted, ['role']);
});

test('each namespace has its own state of an index, and its own name in errors', async () => {
  await using store = await open(':memory:');
  for (const tenant of ['a', 'b', 'c']) {
    await usersOf(store, tenant, User, {}).put('ada', { email: 'ada' });
    await usersOf(store, tenant).put('bob', { email: 'bob' });
  }
  await usersOf(store, 'a').index('email').build();
  const find = (tenant) => usersOf(store, tenant).index('email').get('ada');
  assert.equal((await find('a')).key, 'ada');
  await assert.rejects(find('b'), { code: 'indexNotReady', message: /in namespace "b\/"/ });
  await assert.rejects(find('c'), { code: 'indexNotReady', message: /in namespace "c\/"/ });
  for (const tenant of ['b', 'c']) {
    const message = new RegExp(`in namespace "${tenant}/"`);
    await assert.rejects(usersOf(store, tenant).put('eve', { email: 'bob' }), { code: 'uniqueViolation', message });
  }
  await usersOf(store, 'b').dropIndex('email');
  await assert.rejects(find('b'), { code: 'indexDropped' });
  assert.equal((await find('a')).key, 'ada');
});

test('a program can change its object of indexes between calls', async () => {
  await using store = await open(':memory:');
  const declared = { email: { fields: ['email'], unique: true } };
  const users = () => usersOf(store, 'a', User, declared);
  await users().put('ada', { email: 'ada' });
  declared.role = { fields: ['role'] };
  await users().index('role').build();
  assert.equal(
    await users()
      .index('role')
      .count({ where: { role: 'member' } }),
    1,
  );
  declared.email.fields[0] = 'role';
  await assert.rejects(users().index('email').get('ada'), { code: 'indexMismatch' });
});

test('each collection of one schema warns of a misspelled field', async (t) => {
  await using store = await open(':memory:');
  const warnings = collectWarnings(t);
  for (const prefix of ['staff/', 'guests/'])
    await store.collection(prefix, User, { indexes: { email: { fields: ['emial'] } } }).put('ada', { email: 'ada' });
  assert.deepEqual(
    warnings.map(({ code, message }) => [code, /of '(.*?)'/.exec(message)[1], message.endsWith('"email"?')]),
    [
      ['unknownIndexField', 'staff/', true],
      ['unknownIndexField', 'guests/', true],
    ],
  );
});

test("a name in one namespace's value neither causes nor silences a warning in another", async (t) => {
  await using store = await open(':memory:');
  const warnings = collectWarnings(t);
  const Product = z.object({ kind: z.string(), traits: z.record(z.string(), z.string()) });
  const options = { indexes: { color: { fields: ['kind', 'traits.color'] } } };
  const put = (tenant, prefix, traits) =>
    store.namespace(tenant).collection(prefix, Product, options).put('hat', { kind: 'hat', traits });
  await put('a/', 'drafts/', { COLOR: 'red' });
  await put('b/', 'products/', { color: 'red' });
  await put('b/', 'products/', {});
  assert.deepEqual(
    warnings.map(({ code, message }) => [code, /in namespace "(.*?)"/.exec(message)[1]]),
    [
      ['unknownIndexField', 'a/'],
      ['indexHidesEntries', 'b/'],
    ],
  );
});

test('indexes on the same fields do not share a trial if only one of them has an array field', async () => {
  await using store = await open(':memory:');
  const Post = z.object({ tags: z.array(z.string()).default([]) });
  const put = (prefix, tags) => store.collection(prefix, Post, { indexes: { tags } }).put('hello', { tags: ['news'] });
  await assert.rejects(put('drafts/', { fields: ['tags'] }), { code: 'invalidValue' });
  await put('posts/', { fields: ['tags'], arrayField: 'tags' });
  const { valueText } = await store.get(definitionKeys('posts/')[1]);
  assert.equal(JSON.parse(valueText).indexes[0].defaulted, undefined, 'an empty array has no rows');
});

test('the same definitions are parsed once, until many other prefixes or states have been', () => {
  const caches = new CollectionCaches();
  const isParsed = (prefix, text) => {
    const parse = test.mock.fn(() => []);
    caches.definitionsIn(prefix, [{ value: Buffer.from(text) }, null], parse);
    return parse.mock.callCount() > 0;
  };
  assert.deepEqual(
    ['ready', 'building', 'ready', 'building'].map((state) => isParsed('users/', state)),
    [true, true, false, false],
  );
  for (let n = 0; n < 10; n += 1) isParsed('users/', `state ${n}`);
  assert.equal(isParsed('users/', 'ready'), true);
  for (let n = 0; n < 1_000; n += 1) isParsed(`comments/${n}/`, 'ready');
  assert.equal(isParsed('users/', 'ready'), true);
});
