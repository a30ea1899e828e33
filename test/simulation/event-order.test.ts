/** As in etcd, the events of a revision are in the order of its operations, and those of one operation in key order. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Random } from '../../src/exports/kernel.ts';
import { membershipOf } from '../../src/exports/protocols.ts';
import { FORMAT, FORMAT_0_5 } from '../../src/runtimes/host/directory/format.ts';
import { fromByteString as bytes } from '../../src/store/api/byte-string.ts';
import { partitionOf } from '../../src/store/api/shard.ts';
import { EVERYTHING, put, remove, txn } from '../../src/store/machine/requests.ts';
import { NODES } from '../../src/store/sharding/cluster.fixture.ts';
import { shardableNode } from '../../src/store/sharding/node.ts';
import { WatchedCluster } from './watched-cluster.ts';

const KEYS = Array.from({ length: 30 }, (_, at) => `key${10 + at}`);
const SHUFFLED = new Random(1).shuffle([...KEYS]);
const PARTITIONS = 3;
/** With these, a delete takes several commands, and a watch reads its revision in several parts. */
const SMALL_LIMITS = { deleteKeysMax: 3, pageRowsMax: 2, historyPageBytesMax: 200 };

const between = (from, to) => KEYS.filter((key) => from <= key && key < to);
const removeRange = (from, to) => remove(bytes(from), { end: bytes(to) });

/** Returns a store in which all keys belong to lease 1. */
function storeOf({ shards, limits = {}, format = FORMAT, ttlSeconds = 3_600 }) {
  const node = shardableNode({ initial: { ...membershipOf(NODES), format }, limits });
  const cluster = new WatchedCluster({ nodes: new Map(NODES.map((name) => [name, node])), paranoid: false });
  cluster.grow(shards);
  cluster.settle();
  cluster.call({ type: 'leaseGrant', id: 1n, ttlSeconds });
  const puts = SHUFFLED.map((key) => put(bytes(key), bytes('v'), { lease: 1n }));
  assert.equal(cluster.call(txn([], puts)).type, 'txn');
  return cluster;
}

/** Checks watches that are open during `change`, and watches that read it from history after a restart. */
function assertOrder(cluster, change, expected) {
  const some = { key: bytes('key15'), end: bytes('key33'), previous: true };
  const live = [cluster.watch(EVERYTHING), cluster.watch(some, 'b')];
  cluster.wait(200);
  const startRevision = live[0].next;
  change();
  cluster.wait(1_000);
  for (const node of NODES) cluster.simulation.crash(node);
  for (const node of NODES) cluster.simulation.restart(node);
  cluster.wait(2_000);
  const late = [EVERYTHING, some].map((keys) => cluster.watch({ ...keys, startRevision }, 'c'));
  cluster.wait(1_000);
  for (const [wide, narrow] of [live, late]) {
    assert.deepEqual(wide.keys, expected);
    assert.deepEqual(
      narrow.keys,
      expected.filter((key) => between('key15', 'key33').includes(key)),
    );
  }
}

for (const [layout, options] of Object.entries({
  'hash partitions': { shards: PARTITIONS },
  'hash partitions with small pages': { shards: PARTITIONS, limits: SMALL_LIMITS },
  'ranges with small pages': { shards: ['key20', 'key30'], limits: SMALL_LIMITS },
})) {
  describe(`across ${layout}`, () => {
    test('a revoked lease deletes its keys in key order', () => {
      const cluster = storeOf(options);
      assertOrder(cluster, () => cluster.call({ type: 'leaseRevoke', id: 1n, grantedAt: 0 }), KEYS);
    });

    test('an expired lease deletes its keys in key order', () => {
      const cluster = storeOf({ ...options, ttlSeconds: 3 });
      assertOrder(cluster, () => cluster.wait(5_000), KEYS);
    });

    test('a range is deleted in key order', () => {
      const cluster = storeOf(options);
      assertOrder(cluster, () => cluster.call(removeRange('key', 'kez')), KEYS);
    });

    test("deletes of single keys keep their transaction's order", () => {
      const cluster = storeOf(options);
      const deletes = SHUFFLED.map((key) => remove(bytes(key)));
      assertOrder(cluster, () => cluster.call(txn([], deletes)), SHUFFLED);
    });

    test('each range of a transaction is deleted in key order, in its place among the other writes', () => {
      const cluster = storeOf(options);
      const operations = [
        removeRange('key30', 'key40'),
        txn([], [removeRange('key18', 'key25'), put(bytes('key10'), bytes('w'))]),
        remove(bytes('key28')),
        removeRange('key11', 'key28'),
      ];
      assertOrder(cluster, () => cluster.call(txn([], operations)), [
        ...between('key30', 'key40'),
        ...between('key18', 'key25'),
        'key10',
        'key28',
        ...between('key11', 'key18'),
        ...between('key25', 'key28'),
      ]);
    });
  });
}

test('while a member of 0.5 remains, every member reports a delete in the order of the partitions, as 0.5 does', () => {
  const cluster = storeOf({ shards: PARTITIONS, limits: SMALL_LIMITS, format: FORMAT_0_5 });
  const byPartition = KEYS.toSorted((a, b) => partitionOf(a, PARTITIONS) - partitionOf(b, PARTITIONS));
  assertOrder(cluster, () => cluster.call(removeRange('key', 'kez')), byPartition);
});
