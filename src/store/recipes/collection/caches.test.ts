import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { open } from '../../../exports/coterie.ts';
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

test('later puts run the schema fewer times than the first, also through another collection, but not in another store', async () => {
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

test('all namespaces store the same index definitions, whether their first writes are concurrent or not', async () => {
  await using store = await open(':memory:');
  const declared = { login: { fields: ['role', 'email'], unique: true } };
  const put = (tenant) => usersOf(store, tenant, User, declared).put('ada', { email: 'ada' });
  await Promise.all(['a', 'b'].map(put));
  await put('c');
  for (const tenant of ['a', 'b', 'c']) {
    const { valueText } = await store.get(`${tenant}/${definitionKeys('users/')[0]}`);
    const fills = [{ field: 'role', missing: 'role', type: 'constant', value: 'member' }];
    assert.deepEqual(JSON.parse(valueText).indexes[0].fills, fills, tenant);
  }
});

test('each namespace has its own index state, and errors name the namespace', async () => {
  await using store = await open(':memory:');
  for (const tenant of ['a', 'b', 'c']) {
    await usersOf(store, tenant, User, {}).put('ada', { email: 'ada' });
    await usersOf(store, tenant).put('ada', { email: 'ada' });
  }
  await usersOf(store, 'a').index('email').build();
  const find = (tenant) => usersOf(store, tenant).index('email').get('ada');
  assert.equal((await find('a')).key, 'ada');
  await assert.rejects(find('b'), { code: 'indexNotReady', message: /in namespace "b\/"/ });
  await assert.rejects(find('c'), { code: 'indexNotReady', message: /in namespace "c\/"/ });
  for (const tenant of ['b', 'c']) {
    const message = new RegExp(`in namespace "${tenant}/"`);
    await assert.rejects(usersOf(store, tenant).put('eve', { email: 'ada' }), { code: 'uniqueViolation', message });
  }
  await usersOf(store, 'b').dropIndex('email');
  await assert.rejects(find('b'), { code: 'indexDropped' });
  assert.equal((await find('a')).key, 'ada');
});

test('mutating the indexes option between collection() calls takes effect despite caching', async () => {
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

test('parsed index definitions are cached until many other prefixes or versions evict them', () => {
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
