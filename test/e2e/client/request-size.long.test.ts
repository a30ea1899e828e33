import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, open, type Store } from '../../../src/exports/coterie.ts';
import { ANY_JSON } from '../../../src/store/recipes/collection/indexes/catalog.ts';
import { coterie } from '../../support/command.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { eventually } from '../../support/until.ts';

const MIB = 2 ** 20;
const PATIENT = { timeoutMs: 120_000 };
const LARGE = Buffer.alloc(5 * MIB, 'x');
const KEYS = Array.from({ length: 20_000 }, (_, at) => `members/${String(at).padStart(40, '0')}`);
const tooLarge = (limit: string) => ({
  code: 'requestTooLarge',
  message: new RegExp(`the limit is ${limit} MiB.*maxRequestBytes.*--max-request-bytes`),
});

/**
 * Returns the size of a key's value, with retries: on a busy machine, reading a large value may time out at each
 * member.
 */
async function sizeOf(store: Store, key: string): Promise<number | undefined> {
  const unlessUnavailable = (error) => error.code !== 'unavailable' && Promise.reject(error);
  const [kv] = await eventually(() => store.getMany([key]).catch(unlessUnavailable));
  return kv?.value.length;
}

/** Checks the request size limits of a store that is configured for 8 MiB. */
async function useLimits(store: Store): Promise<void> {
  await store.put('large', LARGE);
  assert.equal(await sizeOf(store, 'large'), LARGE.length);
  await assert.rejects(store.put('large', Buffer.alloc(9 * MIB)), tooLarge('8'));
  await store.transact((tx) => KEYS.map((key) => tx.put(key, '')));
  const { revision } = await store.put('before', '');
  await store.transact(async (tx) => {
    await Promise.all(KEYS.map((key) => tx.get(key)));
    for (const key of KEYS) tx.delete(key);
  });
  const counts = [revision, revision + 1].map((at) => store.count({ prefix: 'members/' }, { revision: at }));
  assert.deepEqual(await Promise.all(counts), [20_000, 0]);
}

test('a shared store reopened with a lower request limit can read and delete large values, but not write them', async (t) => {
  const data = join(temporaryDirectory(t), 'data');
  {
    await using _owner = await open(data, { shared: true, maxRequestBytes: '8MiB' });
    await using other = await open(data, { shared: true, ...PATIENT });
    await useLimits(other);
  }
  await using store = await open(data);
  assert.equal(await sizeOf(store, 'large'), LARGE.length);
  await assert.rejects(store.put('large', LARGE), tooLarge('1.5'));
  assert.equal((await store.delete('large')).deleted, 1);
});

test('a cluster accepts large requests, but refuses them while one member has a lower limit', async (t) => {
  const cluster = await TestCluster.start(3, ['--max-request-bytes', '8MiB']);
  t.after(() => cluster.close());
  await using store = connect(cluster.endpoints, PATIENT);
  await useLimits(store);

  const follower = await cluster.follower();
  await follower.kill();
  await store.put('missed', LARGE);
  follower.flags = follower.flags.slice(0, -2);
  await follower.start();
  await using atLower = connect(follower.client, { discover: false, ...PATIENT });
  assert.equal(await sizeOf(atLower, 'missed'), LARGE.length);
  await assert.rejects(atLower.put('large', LARGE), tooLarge('1.5'));
  const isRefused = (error) => error.code === 'requestTooLarge' || Promise.reject(error);
  await eventually(() => store.put('large', LARGE).then(() => false, isRefused));
  await store.put('small', '');
});

test('a large entry is restored into a directory, and into a running store only if its limit allows it', async (t) => {
  const directory = temporaryDirectory(t);
  const [backup, data] = [join(directory, 'backup'), join(directory, 'data')];
  {
    await using store = await open(':memory:', { maxRequestBytes: 8 * MIB, ...PATIENT });
    await store.put('large', LARGE);
    await store.backup(backup);
  }
  assert.equal((await coterie(['restore', backup, '--data', data])).code, 0);
  await using restored = await open(data);
  assert.equal(await sizeOf(restored, 'large'), LARGE.length);

  for (const flags of [[], ['--max-request-bytes', '8MiB']]) {
    const cluster = await TestCluster.start(1, flags);
    t.after(() => cluster.close());
    assert.equal((await coterie(['shards', 'grow', '--endpoints', cluster.endpoints.join()])).code, 0);
    const { code, stderr } = await coterie(['restore', backup, '--into', cluster.endpoints.join()]);
    await using store = connect(cluster.endpoints, PATIENT);
    if (flags.length === 0) assert.match(stderr, /accepts 1572864 in one request.*--max-request-bytes/);
    else assert.deepEqual([code, await sizeOf(store, 'large')], [0, LARGE.length], stderr);
  }
});

test('entries can be listed even if a few of them together exceed the response size limit', async () => {
  await using store = await open(':memory:', { memory: '64MiB', maxRequestBytes: '8MiB', ...PATIENT });
  const chats = store.collection('chats/', ANY_JSON, { indexes: { user: { fields: ['user'] } } });
  const keys = ['a', 'b', 'c', 'd', 'e'];
  for (const key of keys) await chats.put(key, { user: 'ada', text: 'x'.repeat(7 * MIB) });
  const keysOf = (entries) => Array.fromAsync(entries, ({ key }) => key);
  assert.deepEqual(await keysOf(chats.list()), keys);
  assert.deepEqual(await keysOf(chats.index('user').list({ where: { user: 'ada' } })), keys);
  const read = await store.transact((tx) => chats.in(tx).getMany(keys));
  assert.deepEqual(await keysOf(read), keys);
  assert.equal(await chats.deleteMany({ filter: (_, key) => key !== 'c' }), 4);
});

test('the request size limit must be a valid size within its bounds', async () => {
  for (const maxRequestBytes of [16, '17MiB', 'large', 1.5, true, null])
    await assert.rejects(open(':memory:', { maxRequestBytes }), {
      code: 'invalidArgument',
      message: /maxRequestBytes/,
    });
  assert.match((await coterie(['serve', '--max-request-bytes', '1GiB'])).stderr, /from 64 KiB to 16 MiB/);
});
