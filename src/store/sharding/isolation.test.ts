// Slow: the quick run omits this file.
/** The failure of one group must not spread to the keys of others, and errors must say which group it is. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { address, type NodeId, processOf } from '../../exports/kernel.ts';
import { fromByteString as bytes } from '../api/byte-string.ts';
import { describeBlocker } from '../api/calls/blocker.ts';
import type { StoreRequest } from '../api/command_pb.ts';
import { type GroupId, LEASES } from '../api/shard.ts';
import { TRUSTED } from '../machine/auth/principal.ts';
import { put, range, txn } from '../machine/requests.ts';
import { ByHand, typeOf } from './by-hand.fixture.ts';
import { NODES } from './cluster.fixture.ts';
import { ROUTER, replicaName } from './map.ts';
import type { Job } from './router/jobs.ts';
import { GroupReplica } from './shard/replica.ts';

const [LOW, MIDDLE, HIGH] = [2, 3, 4];
const set = (key: string, lease = 0n) => put(bytes(key), bytes(''), { lease });
const setAll = (keys: string) =>
  txn(
    [],
    [...keys].map((key) => set(key)),
  );
const job = (request: StoreRequest, more = {}): Job => ({ type: 'request', request, principal: TRUSTED, ...more });

function sharded(): ByHand {
  const store = new ByHand({}, { isGrown: false });
  store.grow(['h', 'p']);
  store.settle();
  for (const node of NODES) store.call(range(bytes('a'), { end: bytes('zz') }), node);
  return store;
}

function stop(store: ByHand, group: GroupId): () => void {
  const hold = store.holdAll(({ from, to }) => [from, to].some((at) => processOf(at) === replicaName(group)));
  return () => hold.release();
}

function failure(store: ByHand, request: StoreRequest, node: NodeId = 'a') {
  return store.outcome(store.begin(job(request), node, 2_000));
}

function lockCount({ simulation }: ByHand): number {
  return simulation.all(GroupReplica).reduce((sum, [, { machine }]) => sum + machine.participant.prepared.size, 0);
}

/** Leaves a transaction over all three shards in doubt: `group` fails just before its prepare arrives. */
function leaveInDoubt(store: ByHand, group: GroupId): () => void {
  const prepares = store.hold(group, 'prepare');
  const id = store.begin(job(setAll('ajz')), 'c', 1_000);
  store.until(() => prepares.held.length > 0);
  const restart = stop(store, group);
  assert.partialDeepStrictEqual(store.outcome(id), { type: 'unknownOutcome', blocker: { group } });
  prepares.lose();
  return restart;
}

describe('while a shard is down', () => {
  for (const lost of ['all replicas', 'its followers']) {
    test(`with ${lost}, writes to it are unavailable at every router, and take no locks elsewhere`, () => {
      const store = sharded();
      const leader = store.leaderOf(HIGH);
      if (lost === 'all replicas') stop(store, HIGH);
      else for (const node of NODES) if (node !== leader) store.isolate(HIGH, node);
      store.wait(400);
      for (const node of NODES) {
        for (const request of [setAll('az'), set('z'), range(bytes('z'))]) {
          const blocker = { group: HIGH, shard: { from: 'p' }, isBehindLock: false };
          assert.partialDeepStrictEqual(failure(store, request, node), { type: 'unavailable', blocker });
          assert.equal(lockCount(store), 0);
        }
      }
      assert.equal(store.call(set('a')).type, 'put');
    });
  }

  test('a waiting transaction commits when the shard is back', () => {
    const store = sharded();
    const restart = stop(store, HIGH);
    const response = store.ask(setAll('ay'));
    store.wait(3_000);
    restart();
    assert.equal(response().type, 'txn');
    assert.equal(store.keys(), 'ay');
  });

  for (const group of [LOW, HIGH]) {
    test(`requests blocked by an in-doubt transaction name group ${group}, and a delayed duplicate of the write has no effect`, () => {
      const store = sharded();
      const restart = leaveInDoubt(store, group);
      const copies: Parameters<typeof store.simulation.deliver>[] = [];
      store.holdAll(({ from, to, message }) => {
        if (typeOf(message) === 'write') copies.push([store.leaderOf(MIDDLE), processOf(to), message, from]);
        return false;
      });
      for (const request of [range(bytes('j')), txn([], [set('j'), set('k')]), setAll(group === LOW ? 'jky' : 'bjk')]) {
        const expected = { type: 'unavailable', blocker: { group, isBehindLock: true } };
        assert.partialDeepStrictEqual(failure(store, request), expected);
      }
      assert.equal(store.call(set('i')).type, 'put');
      restart();
      store.until(() => lockCount(store) === 0);
      for (const copy of copies.slice(0, 1)) store.simulation.deliver(...copy);
      store.wait(500);
      assert.doesNotMatch(store.keys(), /[bky]/);
    });
  }

  test('a transaction is aborted and unlocked while one shard is down, if a healthy shard has not prepared it', () => {
    const store = sharded();
    store.hold(MIDDLE, 'prepare');
    leaveInDoubt(store, HIGH);
    store.until(() => lockCount(store) === 0);
  });

  test('a write that times out at one router has an unknown outcome if its retry at another router was executed', () => {
    const store = sharded();
    const requestId = { client: '7', sequence: 1, acknowledged: 0 };
    store.call({ type: 'leaseGrant', id: 1n, ttlSeconds: 600 }, 'b');
    store.holdAll(({ from, to }) => from === address('a', ROUTER) && processOf(to) === replicaName(LEASES.group));
    store.wait(400);
    const first = store.begin(job(set('j', 1n), { requestId }), 'a', 2_000);
    store.wait(400);
    assert.equal(store.reply(store.begin(job(set('j', 1n), { requestId }), 'b')).type, 'put');
    assert.equal(store.outcome(first).type, 'unknownOutcome');
  });

  test('blocked requests beyond the memory budget fail at once, and the others keep waiting', () => {
    const store = sharded();
    const restart = stop(store, HIGH);
    const ids = Array.from({ length: 20 }, () => store.begin(job(set('y'), { bytes: 1 << 20 })));
    const startMs = store.simulation.nowMs;
    for (const id of ids.slice(16)) assert.equal(store.outcome(id).type, 'unavailable');
    assert(store.simulation.nowMs - startMs < 500);
    restart();
    for (const id of ids.slice(0, 16)) assert.equal(store.reply(id).type, 'put');
  });
});

test('while the lease group is down, a put with a lease is unavailable and leaves its key unlocked', () => {
  const store = sharded();
  store.call({ type: 'leaseGrant', id: 1n, ttlSeconds: 600 });
  const restart = stop(store, LEASES.group);
  store.wait(400);
  assert.partialDeepStrictEqual(failure(store, set('a', 1n)), { type: 'unavailable', blocker: { group: 1 } });
  assert.equal(lockCount(store), 0);
  restart();
  assert.equal(store.keys(), '');
});

test('the description of a blocking group includes its key range', () => {
  const shard = { group: 3, epoch: 1, from: 'h', to: 'p', partition: null };
  assert.match(describeBlocker({ group: 3, shard, isBehindLock: false }), /^group 3 \(keys from "h" to "p"\) has no/);
  assert.match(describeBlocker({ group: 1, shard: null, isBehindLock: true }), /locked .* group 1 \(the leases\)/);
});
