// Tests our adapter under Keyv 6, which wraps it in a bridge. Keyv's suite for adapters still requires Keyv 5.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import Keyv5 from 'keyv';
import Keyv from 'keyv-6';
import { open } from '../../src/exports/coterie.ts';
import { KeyvCoterie } from '../../src/exports/keyv.ts';

const cacheOn = (store, namespace) => new Keyv({ store: new KeyvCoterie(store), namespace });

for (const namespace of [undefined, 'app']) {
  test(`entries are written, listed and deleted in namespace ${namespace}`, async () => {
    await using store = await open(':memory:');
    const cache = cacheOn(store, namespace);
    await cache.setMany([
      { key: 'a', value: { bytes: Buffer.from('one') } },
      { key: 'b', value: 2 },
    ]);
    assert.deepEqual(await cacheOn(store, namespace).getMany(['a', 'c']), [{ bytes: Buffer.from('one') }, undefined]);
    assert.deepEqual([await cache.delete('a'), await cache.delete('a'), await cache.has('b')], [true, false, true]);
    assert.deepEqual(await Array.fromAsync(cache.iterator()), [['b', 2]]);
    await cache.clear();
    assert.equal(await cache.has('b'), false);
  });
}

test('an entry with a TTL has a lease, and expires', async () => {
  await using store = await open(':memory:');
  const cache = cacheOn(store);
  await cache.set('long', 1, 600_000);
  await cache.set('short', 2, 20);
  await setTimeout(40);
  assert.deepEqual(await cache.getMany(['long', 'short']), [1, undefined]);
  assert.notEqual((await store.get('keyv/long')).lease, 0n);
});

test('clear() leaves the entries of other namespaces', async () => {
  await using store = await open(':memory:');
  const caches = ['app', 'app:users', 'other', undefined].map((namespace) => cacheOn(store, namespace));
  for (const [index, cache] of caches.entries()) await cache.set('key', index);
  await caches[0].clear();
  assert.deepEqual(await Promise.all(caches.map((cache) => cache.get('key'))), [undefined, 1, 2, 3]);
});

test('instances may share an adapter, which Keyv 5 cannot', async () => {
  await using store = await open(':memory:');
  const adapter = new KeyvCoterie(store);
  const caches = ['a', 'b'].map((namespace) => new Keyv({ store: adapter, namespace }));
  for (const [index, cache] of caches.entries()) await cache.set('key', index);
  await caches[0].clear();
  assert.deepEqual(await Promise.all(caches.map((cache) => cache.get('key'))), [undefined, 1]);

  const shared = new KeyvCoterie(store);
  new Keyv5({ store: shared, namespace: 'a' });
  assert.throws(() => new Keyv5({ store: shared, namespace: 'b' }), { code: 'invalidArgument' });
});
