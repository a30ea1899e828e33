// Slow: the quick run omits this file.
/** Transactions with more compares and operations than format 11 allows. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fromByteString as bytes } from '../api/byte-string.ts';
import type { Compare, Operation } from '../api/kv_pb.ts';
import { compare } from '../client/kv/operations.ts';
import { guarded } from '../client/kv/transact/commit-if.ts';
import { put, range, remove, txn } from '../machine/requests.ts';
import { ByHand, commandsIn } from './by-hand.fixture.ts';
import { NODES } from './cluster.fixture.ts';

const COUNT = 5_000;
const KEYS = Array.from({ length: COUNT }, (_, at) => `${'an'[at % 2]}${at}/`);
const large = (operations: readonly Operation[], compares: readonly Compare[] = []) =>
  txn([], guarded(compares, operations));
const putAll = (value: string) => large(KEYS.map((key) => put(bytes(key), bytes(value))));
const countOf = (store: ByHand) => store.call(range(bytes('a'), { end: bytes('z'), countOnly: true })).count;

/** Counts the commands of one type, or the queries, that reach a replica from now on. */
function countArrivals(store: ByHand, type: 'commit' | 'consult'): () => number {
  let count = 0;
  store.holdAll(({ message }) => {
    if (message.type === type || commandsIn(message).some((command) => command.type === type)) count += 1;
    return false;
  });
  return () => count;
}

test('thousands of range deletes take a few commands, and delete each key once', () => {
  const store = new ByHand({ limits: { deleteKeysMax: 1_000 } });
  store.call(putAll(''));
  store.wait(100);
  const commits = countArrivals(store, 'commit');
  const { revision } = store.call(large(KEYS.slice(1).map((key) => remove(bytes(key), { end: bytes(`${key}~`) }))));
  assert.equal(countOf(store), 1);
  assert.equal(commits(), 6);
  assert.equal(
    store.call(range(bytes('a'), { end: bytes('z'), countOnly: true, revision: revision - 1 })).count,
    COUNT,
  );
});

test('a transaction of thousands of gets takes a few queries, in one shard or in several', () => {
  const store = new ByHand({});
  store.call(putAll('value'));
  for (const keys of [KEYS, KEYS.filter((key) => key < 'm')]) {
    const queries = countArrivals(store, 'consult');
    const exist = keys.map((key) => compare.version(key).equals(1));
    const gets = keys.map((key) => range(bytes(key)));
    const found = (response): number =>
      response.type === 'txn' ? response.responses.reduce((sum, each) => sum + found(each), 0) : response.kvs.length;
    assert.equal(found(store.call(large(gets, exist))), keys.length);
    assert(queries() < 50, `${queries()} queries`);
    assert.equal(store.call(large(gets, [...exist, compare.version('n1/').equals(2)])).code, 'futureRevision');
  }
});

test('a large transaction whose coordinator has crashed is recovered from its stored locks and votes', () => {
  const store = new ByHand({});
  const commits = [store.hold(2, 'commit'), store.hold(3, 'commit')];
  store.call(putAll('value'));
  for (const node of NODES) store.simulation.crash(node);
  for (const hold of commits) hold.lose();
  for (const node of NODES) store.simulation.restart(node);
  store.settle();
  assert.equal(countOf(store), COUNT);
});

test('large transactions on the same keys through different routers commit one after another, during a split', () => {
  const store = new ByHand({});
  const replies = NODES.map((node) => store.ask(putAll(node), node));
  store.split('n3');
  const revisions = replies.map((reply) => reply().revision);
  const last = NODES[revisions.indexOf(Math.max(...revisions))];
  store.settle();
  const { kvs } = store.call(range(bytes('a'), { end: bytes('z') }));
  assert.equal(
    kvs.filter(({ version, value }) => version === 3 && String.fromCharCode(...value) === last).length,
    COUNT,
  );
});
