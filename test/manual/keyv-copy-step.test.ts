/** Runs the changelog's code that copies the Keyv entries of 0.2 into their namespace. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { open, type Store } from '../../src/exports/coterie.ts';
import { KeyvCoterie } from '../../src/exports/keyv.ts';
import { unpackRelease } from '../releases/archives.ts';
import { read } from './pages.ts';

const AsyncFunction = (async () => {}).constructor;
const DAY_MS = 86_400_000;

function copyEntries(store: Store): Promise<void> {
  const step = /Keyv with `useKeyPrefix: false` on 0\.2.*?```js\n(.*?)```/s.exec(read('CHANGELOG.md'));
  assert(step !== null, 'the changelog has no copy step');
  return AsyncFunction('store', step[1])(store);
}

function cacheOf(store: Store, namespace: string, Adapter = KeyvCoterie): KeyvCoterie {
  return Object.assign(new Adapter(store), { namespace });
}

/** The adapter of 0.2 stored Keyv's key and value unchanged after its prefix, with a lease for a TTL. */
function setAsIn02(store: Store, key: string, value: string, lease = 0n): Promise<unknown> {
  return store.put(`keyv/${key}`, value, { lease });
}

async function entriesOf(cache: KeyvCoterie): Promise<Record<string, string>> {
  return Object.fromEntries(await Array.fromAsync(cache.iterator(cache.namespace)));
}

test('the copy step makes the entries of 0.2 readable, and they expire with their leases', async () => {
  await using store = await open(':memory:');
  const cache = cacheOf(store, 'keyv');
  const lease = await store.lease(DAY_MS / 1_000, { keepAlive: false });
  const timed = JSON.stringify({ value: 'timed', expires: Date.now() + DAY_MS });
  const endless = { plain: '{"value":1,"expires":null}', 'user:1/é': '{"value":2,"expires":null}' };
  await setAsIn02(store, 'timed', timed, lease.id);
  for (const [key, value] of Object.entries(endless)) await setAsIn02(store, key, value);
  assert.equal(await cache.get('plain'), undefined);

  await copyEntries(store);
  assert.equal(await cache.get('timed'), timed);
  assert.deepEqual(await entriesOf(cache), { ...endless, timed });
  await lease.close();
  assert.deepEqual(await entriesOf(cache), endless);
});

test('the copy step keeps the newer of two entries', async () => {
  await using store = await open(':memory:');
  const cache = cacheOf(store, 'keyv');
  await setAsIn02(store, 'replaced', 'older');
  await cache.set('replaced', 'newer');
  await cache.set('set by 0.2 in a deploy', 'older');
  await setAsIn02(store, 'set by 0.2 in a deploy', 'newer');
  await copyEntries(store);
  assert.deepEqual(await entriesOf(cache), { replaced: 'newer', 'set by 0.2 in a deploy': 'newer' });
});

test('the copy step neither copies nor changes the entries of other namespaces', async () => {
  await using store = await open(':memory:');
  await setAsIn02(store, 'sessions:ann', 'prefixed');
  await cacheOf(store, 'unlisted').set('bob', 'bare');
  await setAsIn02(store, 'keyv:own', 'in place');
  const before = await Array.fromAsync(store.range({ prefix: '' }));
  await copyEntries(store);
  assert.deepEqual(await Array.fromAsync(cacheOf(store, 'keyv').iterator('keyv')), [['keyv:own', 'in place']]);
  assert.deepEqual(await store.getMany(before.map(({ key }) => key)), before);
});

test('the copy step brings back nothing that was cleared or deleted, also beside 0.10', async () => {
  const { checkout } = await unpackRelease('822f9756');
  const released = await import(pathToFileURL(join(checkout, 'src/exports/keyv.ts')).href);
  await using store = await open(':memory:');
  const [cache, cacheOf010] = [cacheOf(store, 'keyv'), cacheOf(store, 'keyv', released.KeyvCoterie)];
  await setAsIn02(store, 'cleared', 'v');
  await cacheOf010.clear();
  for (const key of ['deleted', 'kept']) await setAsIn02(store, key, 'v');
  await copyEntries(store);
  assert.equal(await cache.delete('deleted'), true);
  assert.deepEqual([await cacheOf010.get('deleted'), await cacheOf010.get('kept')], [undefined, 'v']);
  await copyEntries(store);
  assert.deepEqual(await entriesOf(cache), { kept: 'v' });
});
