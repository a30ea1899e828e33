import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open } from '../../../exports/coterie.ts';
import { ANY_JSON } from '../recipes/collection/indexes/catalog.ts';

test('clear() refuses the store itself, and any argument that may be meant to delete less', async () => {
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

test('clear() deletes in small batches through compactions, and no lookup uses a part of an index', async () => {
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
