/** Tests the previous release's clients against keys with deadlines, and its stores, which do not get deadlines. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect, open } from '../../../src/exports/coterie.ts';
import { deadlineOf } from '../../../src/store/api/deadline.ts';
import { ANY_JSON } from '../../../src/store/recipes/collection/indexes/catalog.ts';
import { LONG_TIMEOUT, serveMember } from '../../../src/store/server/served.fixture.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { RELEASE_0_10 } from './released-data.ts';

const { version, commit } = RELEASE_0_10;
const TTL = { ttlMs: 3_600_000 };
const usersOf = (store) => store.collection('users/', ANY_JSON, { indexes: { team: { fields: ['team'] } } });
const leasesOf = async (store, prefix) =>
  (await Array.fromAsync(store.range({ prefix }), ({ lease }) => lease)).filter((lease) => lease !== 0n);

test(`clients and workers of ${version} work in a store whose keys have deadlines`, async () => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  await using old = (await unpackRelease(commit)).connect(served.address, LONG_TIMEOUT);

  await usersOf(store).put('ada', { team: 'red' }, TTL);
  const { lease } = await old.get('users/ada');
  assert.notEqual(deadlineOf(lease), null);
  await usersOf(old).update('ada', () => ({ team: 'blue' }), { lease });
  assert.equal(await usersOf(old).updateMany({ prefix: 'a' }, () => ({ team: 'green' })), 1);
  assert.equal(
    await usersOf(store)
      .index('team')
      .count({ where: { team: 'green' } }),
    1,
  );
  assert.deepEqual(await leasesOf(store, ''), [lease, lease]);

  for (const [producer, consumer, id] of [
    [store, old, 'new'],
    [old, store, 'old'],
  ]) {
    await using _worker = consumer.queue('q').work(({ value }) => value);
    await producer.queue('q').add('first', { id });
    assert.equal(await producer.queue('q').result(id), 'first');
    await producer.queue('q').add('a duplicate', { id });
    assert.equal(await consumer.queue('q').result(id), 'first');
  }

  const take = (client) => client.rateLimiter('api', { limit: 1, windowMs: TTL.ttlMs }).take();
  assert.deepEqual([(await take(store)).allowed, (await take(old)).allowed], [true, false]);
});

test(`a store of ${version} keeps using shared leases for TTLs, and can be rolled back after running jobs`, async (t) => {
  const release = await unpackRelease(commit);
  const directory = join(temporaryDirectory(t), 'data');
  await (await release.open(directory)).close();
  {
    await using store = await open(directory);
    await using _worker = store.queue('q').work(({ value }) => value);
    await store.queue('q').result(await store.queue('q').add('kept', { id: 'job' }));
    await store.put('k', '', TTL);
  }
  await using store = await release.open(directory);
  assert.equal(await store.queue('q').result('job'), 'kept');
  const leases = await leasesOf(store, '');
  assert.ok(leases.length >= 3 && leases.every((lease) => lease > 0n), leases.join());
});
