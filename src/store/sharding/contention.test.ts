// Slow: the quick run omits this file.
/** The work for a commit on a hot key must not grow with the number of contenders, and waiting must stay harmless. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { address, processOf } from '../../exports/kernel.ts';
import { fromByteString as bytes } from '../api/byte-string.ts';
import { TRUSTED } from '../machine/auth/principal.ts';
import { put, range, remove, txn } from '../machine/requests.ts';
import { ByHand, commandsIn } from './by-hand.fixture.ts';
import { NODES } from './cluster.fixture.ts';
import { measureContention } from './contention.fixture.ts';
import { ROUTER, replicaName } from './map.ts';
import { GroupReplica } from './shard/replica.ts';

const [LOW, MIDDLE, HIGH] = [2, 3, 4];
/** Far less than the recovery timeout. */
const SOON_MS = 200;

const set = (key, lease = 0n) => put(bytes(key), bytes(''), { lease });
const setAll = (...keys) =>
  txn(
    [],
    keys.map((key) => set(key)),
  );
const job = (request, more = {}) => ({ type: 'request', request, principal: TRUSTED, ...more });

/** Each request has two participants, so it takes six commands without conflicts, and ten if it is refused once. */
const WORKLOADS = {
  'one hot key': (_, count) => setAll('a', `h${count}`),
  'two hot keys in either order': (_, count) => (count % 2 === 0 ? setAll('a', 'h') : setAll('h', 'a')),
  'a hot key that puts also write': (_, count) => (count % 3 === 0 ? set('a') : setAll('a', `h${count}`)),
  'overlapping ranges': (_, count) => txn([], [remove(bytes('a'), { end: bytes(`b${count}`) }), set(`h${count}`)]),
  'a hot key with a lease': (_, count) => txn([], [set('a', BigInt(1 + (count % 2)))]),
};
const LEASE_GRANTS = [1n, 2n].map((id) => ({ type: 'leaseGrant', id, ttlSeconds: 600 }));

describe('with forty contenders, each commit costs at most about one aborted attempt', () => {
  for (const [name, request] of Object.entries(WORKLOADS)) {
    test(`with ${name}, commit cost stays bounded and no contender waits much longer than its fair share`, () => {
      const cost = measureContention({ request, setup: LEASE_GRANTS, callers: 40, routers: 8, commits: 80 });
      assert(cost.commands <= 11 && cost.queries <= 2, JSON.stringify(cost));
      assert(cost.slowestMs < (2 * 40 * 1_000) / cost.commitsPerSecond, JSON.stringify(cost));
    });
  }
});

test('contenders at one router abort no attempts, and commit as fast as a single caller', () => {
  const [alone, crowd] = [1, 40].map((callers) =>
    measureContention({ request: WORKLOADS['one hot key'], callers, routers: 1, commits: 80 }),
  );
  assert(crowd.commands <= 6 && crowd.queries === 0, JSON.stringify(crowd));
  assert(crowd.commitsPerSecond >= 0.9 * alone.commitsPerSecond, JSON.stringify([alone, crowd]));
});

test('transactions that only read a hot key run concurrently', () => {
  const request = (_, count) => txn([], [range(bytes('a'), { countOnly: true }), set(`h${count}`)]);
  const [alone, crowd] = [1, 40].map((callers) => measureContention({ request, callers, routers: 1, commits: 80 }));
  assert(crowd.commitsPerSecond > 10 * alone.commitsPerSecond, JSON.stringify([alone, crowd]));
});

function sharded() {
  const store = new ByHand({}, { isGrown: false });
  store.grow(['h', 'p']);
  store.settle();
  for (const node of NODES) store.call(setAll('b', 'i', 'y'), node);
  store.wait(SOON_MS);
  return store;
}

function stop(store, group) {
  return store.holdAll(({ from, to }) => [from, to].some((at) => processOf(at) === replicaName(group)));
}

function beginMany(store, count, request, node = 'a', timeoutMs = 5_000) {
  return Array.from({ length: count }, (_, index) => store.begin(job(request(index)), node, timeoutMs));
}

function assertCommitWithin(store, ids, limitMs) {
  const startMs = store.simulation.nowMs;
  for (const id of ids) assert.equal(store.reply(id).type, 'txn');
  assert(store.simulation.nowMs - startMs < limitMs, `took ${store.simulation.nowMs - startMs} ms`);
}

function assertNothingIsLeft(store) {
  store.wait(2_000);
  const { latches, holders, waiters, ready } = store.simulation.process(address('a', ROUTER)).latches;
  assert.equal(latches.size + holders.size + waiters.size + ready.size, 0);
  for (const [at, { machine }] of store.simulation.all(GroupReplica)) assert(machine.retryQueue.isEmpty, at);
}

describe('a transaction queued at its router', () => {
  test('a queued transaction is not blocked by earlier ones that need a failed shard, whose errors name that shard', () => {
    const store = sharded();
    stop(store, HIGH);
    store.wait(100);
    const blocked = beginMany(store, 20, (index) => setAll('a', `z${index}`));
    assertCommitWithin(
      store,
      beginMany(store, 5, (index) => setAll('a', `j${index}`)),
      600,
    );
    blocked.push(store.begin(job(setAll('a', 'z')), 'a', 2_000));
    assertCommitWithin(store, [store.begin(job(setAll('a', 'k')))], 40);
    for (const id of blocked)
      assert.partialDeepStrictEqual(store.outcome(id), { type: 'unavailable', blocker: { group: HIGH } });
    assertNothingIsLeft(store);
  });

  test('a transaction blocked by an in-doubt lock names the failed shard, and does not block its other keys', () => {
    const store = sharded();
    const prepares = store.hold(HIGH, 'prepare');
    store.begin(job(setAll('a', 'z')));
    store.until(() => prepares.held.length > 0);
    stop(store, HIGH);
    const blocked = beginMany(store, 20, () => setAll('a', 'j'), 'a', 2_000);
    assertCommitWithin(store, [store.begin(job(setAll('c', 'j')))], 40);
    for (const id of blocked) {
      const expected = { type: 'unavailable', blocker: { group: HIGH, isBehindLock: true } };
      assert.partialDeepStrictEqual(store.outcome(id), expected);
    }
  });

  test('a queued transaction is never executed if it is cancelled, or shed as overloaded before its timeout', () => {
    const store = sharded();
    const prepares = store.hold(MIDDLE, 'prepare');
    const first = store.begin(job(setAll('a', 'j')));
    const cancelled = store.begin(job(setAll('a', 'k')));
    const hurried = store.begin(job(setAll('a', 'l')), 'a', 200);
    const last = store.begin(job(setAll('a', 'm')));
    store.wait(10);
    store.simulation.deliver('a', ROUTER, { type: 'cancel', id: cancelled });
    assert.partialDeepStrictEqual(store.outcome(hurried), { type: 'unavailable', reason: 'overloaded' });
    prepares.release();
    assertCommitWithin(store, [first, last], SOON_MS);
    assert.equal(store.keys(), 'abijmy');
    assertNothingIsLeft(store);
  });

  test('queued transactions are rejected as overloaded only once a caller has given up after waiting for seconds', () => {
    const store = sharded();
    const links = NODES.flatMap((from) => NODES.filter((to) => to !== from).map((to) => [from, to]));
    store.simulation.degrade(links, { loss: 0, extraMs: 40 });
    const begin = () => store.begin(job(setAll('a', 'j'), { retriesWhenBlocked: true }), 'a', 30_000);
    const ids = Array.from({ length: 100 }, begin);
    const failures = [];
    for (const id of ids) store.onOutcome(id, ({ type, reason }) => type === 'answered' || failures.push(reason));
    store.wait(4_500);
    const recent = begin();
    assert.deepEqual(failures, []);
    store.simulation.deliver('a', ROUTER, { type: 'cancel', id: ids.at(-1) });
    assertCommitWithin(store, [recent], 1_000);
    assert.deepEqual(new Set(failures), new Set(['overloaded']));
  });

  test('a queued transaction commits once across a split and a merge, also if retried at another router', () => {
    const store = sharded();
    const ids = Array.from({ length: 60 }, (_, index) => {
      const requestId = { client: '7', sequence: index + 1, acknowledged: 0 };
      const request = setAll('a', index % 2 === 0 ? 'e' : 'j');
      return ['a', 'b'].map((node) => store.begin(job(txn([], [request, set('k')]), { requestId }), node));
    });
    store.split('d');
    store.merge('h');
    for (const [first, retry] of ids) assert.deepEqual(store.reply(first), store.reply(retry));
    assert.equal(store.call(range(bytes('a'))).kvs[0].version, ids.length);
    assertNothingIsLeft(store);
  });
});

describe('transactions that a shard has rejected for a lock conflict', () => {
  /** Router `a` holds the lock on the key `a`, and routers `b` and `c` wait for it in that order. */
  function refuseTwo() {
    const store = sharded();
    const commits = store.hold(LOW, 'commit');
    store.call(setAll('a', 'j'));
    const [second, third] = ['b', 'c'].map((node) => {
      store.call(set('i'), node); // makes the router's next request younger than all earlier requests
      const id = store.begin(job(setAll('a', 'k')), node);
      store.wait(30);
      return id;
    });
    return { store, commits, second, third };
  }

  test('conflicting transactions retry one at a time, oldest first', () => {
    const { store, commits, second, third } = refuseTwo();
    const senders = [];
    store.holdAll(({ from, to, message }) => {
      if (processOf(to) === replicaName(LOW) && commandsIn(message).some(({ type }) => type === 'prepare'))
        senders.push(from);
      return false;
    });
    commits.release();
    assertCommitWithin(store, [second, third], SOON_MS);
    assert.deepEqual(senders, [address('b', ROUTER), address('c', ROUTER)]);
  });

  test('a retry does not wait for an older transaction whose caller has cancelled', () => {
    const { store, commits, second, third } = refuseTwo();
    store.simulation.deliver('b', ROUTER, { type: 'cancel', id: second });
    commits.release();
    assertCommitWithin(store, [third], SOON_MS);
    assert.equal(store.call(range(bytes('k'))).kvs[0].version, 1);
    assertNothingIsLeft(store);
  });

  test('a retry does not wait for an older transaction whose caller cancelled long before the lock was released', () => {
    const { store, commits, second, third } = refuseTwo();
    store.simulation.deliver('b', ROUTER, { type: 'cancel', id: second });
    store.wait(1_200);
    commits.release();
    assertCommitWithin(store, [third], SOON_MS);
    assertNothingIsLeft(store);
  });

  test('a retry waits about one recovery timeout for an older transaction whose router has stopped', () => {
    const { store, commits, third } = refuseTwo();
    store.holdAll(({ from, message }) => from === address('b', ROUTER) && commandsIn(message).length > 0);
    commits.release();
    assertCommitWithin(store, [third], 1_000 + SOON_MS);
  });
});
