import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../../exports/coterie.ts';
import { EmbeddedBackend } from '../../embedded/member/embedded.ts';
import { ANY_JSON } from '../../recipes/collection/indexes/catalog.ts';
import { BackedStore } from '../backed-store.ts';

test('clear() is rejected on the root store, and with any argument that looks like a filter', async () => {
  await using store = await open(':memory:');
  await store.put('t/k', '');
  await assert.rejects(store.clear(), { code: 'invalidArgument', message: /not the whole store/ });
  for (const given of [
    'users/',
    ['k'],
    null,
    () => {},
    { prefix: 'u' },
    { prefix: undefined },
    { dryRun: true },
    { onProgress: 1 },
  ])
    await assert.rejects(store.namespace('t/').clear(given), { code: 'invalidArgument' });
  await assert.rejects(store.namespace('t/').clear({ signal: AbortSignal.abort() }), { name: 'AbortError' });
  assert.equal(await store.count({ prefix: '' }), 1);
});

test('clear() deletes in small batches despite compactions, and no lookup sees a half-deleted index', async () => {
  await using store = await open(':memory:');
  const tenant = store.namespace('t/');
  const users = tenant.collection('users/', ANY_JSON, { indexes: { n: { fields: ['n'] } } });
  await tenant.transact((tx) => {
    for (let n = 0; n < 100; n += 1) void users.in(tx).put(`${n}`, { n });
  });
  const reported = [];
  const onProgress = async ({ deleted }) => {
    await store.compact((await store.status()).revision);
    if (deleted < 201) await assert.rejects(users.index('n').count(), { code: 'indexNotReady' });
    reported.push(deleted);
  };
  assert.equal(await tenant.clear({ onProgress }), 201);
  assert.deepEqual(reported, [64, 128, 192, 201]);
});

test('clear() deletes keys so long that two do not fit in one request', async () => {
  await using store = await open(':memory:');
  const tenant = store.namespace('t/');
  for (let n = 0; n < 62; n += 1) await tenant.put(`${n}`, '');
  for (const end of ['a', 'b', 'c']) await tenant.put('k'.repeat(1_000_000) + end, '');
  assert.equal(await tenant.clear(), 65);
  assert.equal(await store.count({ prefix: '' }), 0);
});

test('clear() reads once for several batches, and does not count the remaining keys', async (t) => {
  const backend = await EmbeddedBackend.start(null, 'a');
  await using store = new BackedStore(backend);
  await store.transact((tx) => {
    for (let n = 0; n < 200; n += 1) tx.put(`t/${n}`, '');
  });
  const { mock } = t.mock.method(backend, 'call');
  assert.equal(await store.namespace('t/').clear(), 200);
  const requests = mock.calls.map(({ arguments: [{ type, uncounted }] }) => (uncounted ? 'uncounted range' : type));
  assert.deepEqual(requests, ['uncounted range', 'delete', 'uncounted range', 'delete', 'delete', 'delete']);
});

test('a collection that was in use notices that clear() has deleted its index', async () => {
  await using store = await open(':memory:');
  const tenant = store.namespace('t/');
  const users = tenant.collection('users/', ANY_JSON, { indexes: { n: { fields: ['n'], unique: true } } });
  for (const key of ['before', 'after']) {
    await users.put(key, { n: 1 });
    await assert.rejects(users.put('other', { n: 1 }), { otherKey: key, message: /in namespace "t\/"/ });
    await tenant.clear();
  }
  await tenant.put('users/plain', '{"n":1}');
  await assert.rejects(users.index('n').get(1), { code: 'indexNotReady', message: /in namespace "t\/"/ });
});
