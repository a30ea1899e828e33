// Slow: the quick run omits this file.
/** Expiry, long compares and compaction in a sharded store must not crowd out other requests, nor each other. */

import assert from 'node:assert/strict';
import { describe, mock, test } from 'node:test';
import { processOf } from '../../exports/kernel.ts';
import { membershipOf } from '../../exports/protocols.ts';
import { FORMAT } from '../../kernel/version.ts';
import { fromByteString as bytes } from '../api/byte-string.ts';
import { Compare } from '../api/kv_pb.ts';
import { LEASES } from '../api/shard.ts';
import { TRUSTED } from '../machine/auth/principal.ts';
import { KeyIndex } from '../machine/mvcc/key-index.ts';
import { compact, put, range, remove, txn } from '../machine/requests.ts';
import { ByHand, typeOf } from './by-hand.fixture.ts';
import { NODES } from './cluster.fixture.ts';
import { replicaName } from './map.ts';
import { GroupReplica } from './shard/replica.ts';

const RIGHT = 3;
const ALL = { end: bytes('z') };

function storeOf(options = {}) {
  return new ByHand({ initial: { ...membershipOf(NODES), format: FORMAT }, ...options });
}

function callAll(store, requests) {
  return requests
    .map((request) => store.begin({ type: 'request', request, principal: TRUSTED }))
    .map((id) => store.reply(id));
}

/** Grants the leases `first` to `first + count - 1`, each with one key under every prefix. */
function grant(store, { first = 1, count, prefixes, ttlSeconds = 3 }) {
  const ids = Array.from({ length: count }, (_, at) => BigInt(first + at));
  callAll(
    store,
    ids.map((id) => ({ type: 'leaseGrant', id, ttlSeconds })),
  );
  const puts = ids.flatMap((lease) => prefixes.map((prefix) => put(bytes(`${prefix}${lease}`), bytes(''), { lease })));
  assert(callAll(store, puts).every(({ type }) => type === 'put'));
}

function leasesOf(store) {
  const [[, replica]] = store.simulation
    .all(GroupReplica)
    .filter(([at]) => processOf(at) === replicaName(LEASES.group));
  return replica.machine.leases;
}

const revisionOf = (store) => store.call(range(bytes('a'))).revision;
const kill = (store, group) => store.holdAll(({ to }) => processOf(to) === replicaName(group));

describe('leases that expire together', () => {
  for (const prefixes of [[], ['a'], ['a', 'n']]) {
    test(`leases that expire together share revisions, with keys in ${prefixes.length} shards`, () => {
      const store = storeOf();
      grant(store, { count: 200, prefixes });
      store.wait(1_000);
      const before = revisionOf(store);
      store.until(() => leasesOf(store).size === 0);
      assert.equal(store.keys(), '');
      assert(revisionOf(store) - before < 200, `${revisionOf(store) - before} revisions`);
    });
  }

  test('leases with keys in a failed shard block no other expiry, lock nothing, and expire once it recovers', () => {
    const store = storeOf();
    grant(store, { count: 30, prefixes: ['a', 'n'] });
    grant(store, { first: 31, count: 30, prefixes: ['b'] });
    const failure = kill(store, RIGHT);
    store.wait(3_500);
    assert.equal(leasesOf(store).size, 30);
    assert.equal(store.call(range(bytes('a'), { end: bytes('m') })).count, 30);
    failure.lose();
    store.until(() => leasesOf(store).size === 0);
    assert.equal(store.keys(), '');
  });

  test('a lease whose key is locked by an in-doubt transaction delays other expiries only briefly', () => {
    const store = storeOf();
    grant(store, { count: 30, prefixes: ['a'] });
    store.hold(RIGHT, 'prepare');
    store.hold(RIGHT, 'inquire');
    store.ask(txn([], [put(bytes('a7'), bytes(''), { ignoreLease: true }), put(bytes('n'), bytes(''))]));
    store.wait(9_000);
    assert.deepEqual([...leasesOf(store).all.keys()], [7n]);
  });

  test('batch expiry spares the keys of a lease granted again, and deletes keys attached meanwhile', () => {
    const store = storeOf();
    grant(store, { count: 10, prefixes: ['a'] });
    const prepares = store.holdAll(({ from, message }) => message.type === 'request' && from === router);
    const router = `${store.leaderOf(LEASES.group)}/router`;
    const other = NODES.find((node) => !router.startsWith(node));
    store.until(() => prepares.held.length > 0);
    store.call({ type: 'leaseRevoke', id: 3n, grantedAt: 0 }, other);
    store.call({ type: 'leaseGrant', id: 3n, ttlSeconds: 60 }, other);
    store.call(put(bytes('b'), bytes(''), { lease: 3n }), other);
    assert.equal(store.call(put(bytes('n'), bytes(''), { lease: 5n }), other).type, 'put');
    prepares.release();
    store.until(() => leasesOf(store).size === 1);
    assert.equal(store.keys(), 'b');
  });
});

describe('a request over many keys visits only a few keys per step', () => {
  const KEYS = 300;
  const isWritten = Compare.of({ key: bytes('a'), ...ALL, target: 'version', relation: 'greater', version: 0 });
  const isFirstVersion = Compare.of({ key: bytes('a'), ...ALL, target: 'version', relation: 'equal', version: 1 });
  const writes = [put(bytes('b'), bytes('')), put(bytes('n'), bytes(''))];
  const cases = {
    'a read-only compare': [txn([isWritten], []), (response) => response.succeeded],
    'a compare that fails at the last key': [txn([isFirstVersion], []), (response) => !response.succeeded],
    'a nested compare': [txn([], [txn([isWritten], [])]), (response) => response.responses[0].succeeded],
    'a compare in a cross-shard write': [txn([isWritten], writes), (response) => response.succeeded],
    'a failing compare in a cross-shard write': [txn([isFirstVersion], writes), (response) => !response.succeeded],
    'a cross-shard delete': [remove(bytes('a'), ALL), (response) => response.deleted === KEYS],
  };
  for (const [name, [request, isRight]] of Object.entries(cases)) {
    test(name, (t) => {
      let [visited, visitedMax] = [0, 0];
      const store = storeOf({
        limits: { keysPerStep: 10, indexNodeEntriesMax: 8 },
        groupReplica: class extends GroupReplica {
          onMessage(from, message) {
            visited = 0;
            super.onMessage(from, message);
          }
          onTimer(timer) {
            visited = 0;
            super.onTimer(timer);
          }
        },
      });
      const keys = Array.from({ length: KEYS }, (_, at) => put(bytes(`a${1000 + at}`), bytes('')));
      for (let at = 0; at < KEYS; at += 100) store.call(txn([], keys.slice(at, at + 100)));
      store.call(keys.at(-1));
      const { findSome } = KeyIndex.prototype;
      t.after(() => mock.restoreAll());
      mock.method(KeyIndex.prototype, 'findSome', function (span, revision, backward, found) {
        const rest = findSome.call(this, span, revision, backward, found);
        visited += found.length;
        visitedMax = Math.max(visitedMax, visited);
        return rest;
      });
      assert(isRight(store.call(request)));
      store.wait(200);
      assert(visitedMax > 0 && visitedMax < 50, `${visitedMax} keys in one step`);
    });
  }

  test('the revocation of a lease with many keys deletes them all', () => {
    const store = storeOf({ limits: { keysPerStep: 3 } });
    grant(store, { count: 1, prefixes: [...'abcdefghijklnopqrstuvwxy'], ttlSeconds: 60 });
    store.call(put(bytes('b'), bytes('')));
    assert.equal(store.call({ type: 'leaseRevoke', id: 1n, grantedAt: 0 }).type, 'leaseRevoke');
    assert.equal(store.keys(), 'b');
  });
});

describe('of concurrent compactions at one revision', () => {
  const begin = (store, revision, node, requestId) =>
    store.begin(
      { type: 'request', request: compact(revision), principal: TRUSTED, ...(requestId && { requestId }) },
      node,
    );

  for (const nodes of [['a', 'a', 'a'], NODES]) {
    test(`exactly one compaction succeeds when sent to nodes ${nodes.join(', ')}`, () => {
      const store = storeOf();
      const { revision } = store.call(put(bytes('a'), bytes('')));
      const replies = nodes.map((node) => begin(store, revision, node)).map((id) => store.reply(id));
      assert.deepEqual(replies.map((reply) => reply.code ?? reply.type).sort(), ['compact', 'compacted', 'compacted']);
    });
  }

  test('the successful compaction succeeds again when its client retries it at another node', () => {
    const store = storeOf();
    const { revision } = store.call(put(bytes('a'), bytes('')));
    const requestId = { client: 'client', sequence: 1, acknowledged: 0 };
    for (const node of NODES) assert.equal(store.reply(begin(store, revision, node, requestId)).type, 'compact');
    assert.equal(store.call(compact(revision)).code, 'compacted');
  });

  test('the retry of a successful compaction still succeeds after a compaction at a later revision', () => {
    const store = storeOf();
    const [first, second] = ['a', 'b'].map((key) => store.call(put(bytes(key), bytes(''))).revision);
    const requestId = { client: 'client', sequence: 1, acknowledged: 0 };
    assert.equal(store.reply(begin(store, first, 'a', requestId)).type, 'compact');
    assert.equal(store.call(compact(second)).type, 'compact');
    assert.equal(store.reply(begin(store, first, 'b', requestId)).type, 'compact');
    assert.equal(store.call(compact(first)).code, 'compacted');
  });
});

describe('a large delete', () => {
  const keys = (prefix) => Array.from({ length: 100 }, (_, at) => put(bytes(`${prefix}${100 + at}`), bytes('old')));
  const removeAll = (prefix, options = {}) => remove(bytes(prefix), { end: bytes(`${prefix}~`), ...options });
  const countOf = (store, revision = 0) => store.call(range(bytes('a'), { ...ALL, countOnly: true, revision })).count;

  function filled() {
    const store = storeOf({ limits: { deleteKeysMax: 7 } });
    for (const prefix of 'abn') store.call(txn([], keys(prefix)));
    store.wait(100);
    return store;
  }

  /** Lets the left shard receive three `commit` commands, and holds back the rest. */
  function interrupt(store) {
    let commits = 0;
    return store.holdAll(({ to, message }) => {
      if (processOf(to) !== replicaName(2) || typeOf(message) !== 'commit') return false;
      commits += 1;
      return commits > 3;
    });
  }

  const cases = {
    'in one shard': [removeAll('a'), 200],
    'across shards': [remove(bytes('a'), ALL), 0],
    'among other writes': [txn([], [removeAll('a'), put(bytes('c'), bytes('')), removeAll('b')]), 101],
  };
  for (const [name, [request, left]] of Object.entries(cases)) {
    test(`a large delete ${name} blocks no other writes, shows no partial result, and survives a crash of every node`, () => {
      const store = filled();
      const before = revisionOf(store);
      const rest = interrupt(store);
      const { revision } = store.call(request);
      store.until(() => rest.held.length > 0);
      assert.equal(store.call(put(bytes('0'), bytes(''))).type, 'put');
      assert.equal(countOf(store, before), 300);
      const read = store.ask(range(bytes('a'), { ...ALL, countOnly: true }));
      rest.release();
      assert.equal(read().count, left);
      store.call(txn([], keys('a')));
      const lost = interrupt(store);
      store.call(removeAll('a'));
      store.until(() => lost.held.length > 0);
      for (const node of NODES) store.simulation.crash(node);
      lost.lose();
      for (const node of NODES) store.simulation.restart(node);
      store.settle();
      assert.deepEqual([countOf(store, revision), countOf(store)], [left, left]);
    });
  }

  test('a large delete returns the previous values', () => {
    const { deleted, previous } = filled().call(removeAll('a', { previous: true }));
    assert.deepEqual([deleted, previous.length], [100, 100]);
  });
});
