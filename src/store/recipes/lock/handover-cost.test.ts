// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '../../../../test/support/until.ts';
import { connect } from '../../../exports/coterie.ts';
import { LockRequest, lockService, UnlockRequest } from '../../api/lock_pb.ts';
import { KeyIndex } from '../../machine/mvcc/key-index.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../../server/served.fixture.ts';
import { TestClient } from '../../server/transport/grpc/test-client.fixture.ts';

const WAITERS = 1_500;
const HANDOVERS = 20;
const TTL = { ttlSeconds: 600 };

/** Counts the keys that range reads visit in the store's key index. */
function countVisits(t) {
  const visits = { keys: 0 };
  const { findSome } = KeyIndex.prototype;
  t.after(() => Object.assign(KeyIndex.prototype, { findSome }));
  KeyIndex.prototype.findSome = function (span, revision, backward, found, wanted) {
    const rest = findSome.call(this, span, revision, backward, found, wanted);
    visits.keys += found.length;
    return rest;
  };
  return visits;
}

for (const shards of [null, ['m'], 2])
  test(`passing a released lock to the next waiter does not scan all waiters, with shards: ${JSON.stringify(shards)}`, async (t) => {
    await using served = await serveMember();
    if (shards !== null) await enableSharding([served], shards);
    await using store = connect(served.address, LONG_TIMEOUT);
    using client = new TestClient(served.address);
    const lease = () => store.lease(600, { keepAlive: false });
    const viaService = async () => {
      const request = LockRequest.of({ name: Buffer.from('l'), lease: (await lease()).id });
      const { key } = await client.call(lockService.lock, request);
      return { release: () => client.call(lockService.unlock, UnlockRequest.of({ key })) };
    };
    const turns = [];
    for (let n = 0; n <= 2 * HANDOVERS; n += 1) {
      turns.push(n % 2 === 0 ? store.lock('l', TTL) : viaService());
      await eventually(async () => (await store.count({ prefix: 'l/' })) === turns.length);
    }
    const behind = await Promise.all(Array.from({ length: WAITERS }, lease));
    await Promise.all(behind.map((each) => store.put(`l/${each.id.toString(16)}`, '', { lease: each })));
    const leaders = store.leaders('l')[Symbol.asyncIterator]();
    const handOver = async () => {
      await leaders.next();
      await (await turns.shift()).release();
      await turns[0];
    };
    for (let n = 0; n < HANDOVERS; n += 1) await handOver();
    const visits = countVisits(t);
    for (let n = 0; n < HANDOVERS; n += 1) await handOver();
    await leaders.return();
    assert.ok(visits.keys / HANDOVERS < WAITERS / 2, `a handover visited ${visits.keys / HANDOVERS} keys`);
  });

for (const [permits, clients] of [
  [2, 100],
  [10, 1],
  [10, 5],
  [10, 100],
])
  test(`a release wakes few of the waiters of a semaphore with ${permits} permits and ${clients} clients`, async (t) => {
    await using served = await serveMember();
    await using store = connect(served.address, LONG_TIMEOUT);
    const stores = Array.from({ length: clients }, () => connect(served.address, LONG_TIMEOUT));
    t.after(() => Promise.all(stores.map((each) => each.close())));
    const commits = stores.map((each) => t.mock.method(each, 'commit').mock);
    const turns = [];
    for (let n = 0; n < 100; n += 1) {
      turns.push(stores[n % clients].semaphore('s', permits).acquire(TTL));
      await eventually(async () => (await store.count({ prefix: 's/' })) === turns.length);
    }
    for (const turn of turns) await (await turn).release();
    const perWaiter = commits.reduce((sum, mock) => sum + mock.callCount(), 0) / turns.length;
    assert.ok(perWaiter <= 6, `each waiter sent ${perWaiter} requests`);
  });

test('a semaphore waiter behind others of the same client can abort, and advances when they abort', async () => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  const seats = store.semaphore('s', 2);
  const [held] = [await seats.acquire(), await seats.acquire()];
  const stops = Array.from({ length: 4 }, () => new AbortController());
  const turns = [];
  for (const { signal } of stops) {
    turns.push(seats.acquire({ signal }).catch((reason) => reason));
    await eventually(async () => (await store.count({ prefix: 's/' })) === 2 + turns.length);
  }
  for (const at of [2, 1, 0]) {
    stops[at].abort('enough');
    assert.equal(await turns[at], 'enough');
  }
  await held.release();
  assert.ok((await turns[3]).token > held.token);
});

test("a client's waiters for a semaphore share one watch, and all get a permit after a burst of releases", async (t) => {
  await using served = await serveMember();
  await using holder = connect(served.address, LONG_TIMEOUT);
  await using store = connect(served.address, LONG_TIMEOUT);
  const held = await Promise.all(Array.from({ length: 30 }, () => holder.semaphore('s', 30).acquire(TTL)));
  const [watch, commit] = ['watch', 'commit'].map((name) => t.mock.method(store, name).mock);
  const turns = [];
  for (let n = 1; n <= 30; n += 1) {
    turns.push(store.semaphore('s', 30).acquire(TTL));
    await eventually(() => commit.callCount() === 2 * n);
    await commit.calls.at(-1).result;
  }
  assert.equal(watch.callCount(), 1);
  await Promise.all(held.map((permit) => permit.release()));
  await Promise.all(turns);
});
