// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, MAX_KEY, processOf } from '../../../exports/kernel.ts';
import { fromByteString as bytes, toByteString } from '../../api/byte-string.ts';
import type { StoreResponse } from '../../api/command_pb.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { LEASES, type Shard } from '../../api/shard.ts';
import { ROWS } from '../../machine/mvcc/row.ts';
import { compact, increment, put, range, remove, txn } from '../../machine/requests.ts';
import { ByHand, keysIn, typeOf } from '../by-hand.fixture.ts';
import { NODES } from '../cluster.fixture.ts';
import { CORE, REPLICA_MANAGER, ROUTER } from '../map.ts';
import { ReplicaManager } from '../replica-manager.ts';
import type { BackupCursor, BackupPage } from '../router/backup.ts';
import { GroupReplica } from '../shard/replica.ts';
import { Participant } from '../txn/participant.ts';
import { MergeTask } from './merge.ts';

const [LOW, HIGH, MERGED] = [2, 3, 4];
const set = (key: string, lease = 0n) => put(bytes(key), bytes(''), { lease });
const ranges = ({ map }: ByHand) => map.shards.map(({ group, from }) => `${group}:${from}`).join(' ');
const groupsOn = ({ simulation }: ByHand, node: string) =>
  simulation.all(GroupReplica).flatMap(([, replica]) => (replica.node === node ? replica.machine.shard.group : []));

function revisionOf(response: StoreResponse): number {
  assert(response.type !== 'refused');
  return response.revision;
}

test('every revision reads the same after a merge, a split at the same key, and another merge', () => {
  const store = new ByHand({ limits: { pageRowsMax: 2 } });
  const requests = [
    ...[...'abcxdyw'].map((key) => set(key)),
    txn([], [set('e'), set('v')]),
    remove(bytes('c'), { end: bytes('x') }),
  ];
  const revisions = requests.map((request) => revisionOf(store.call(request)));
  const history = () => revisions.map((revision) => store.keys(revision));
  const before = history();
  store.merge('m');
  store.settle();
  assert.deepEqual([ranges(store), history()], ['4:', before]);
  store.split('m');
  store.merge('m');
  store.settle();
  assert.deepEqual([ranges(store), history()], ['6:', before]);
  store.until(() => NODES.every((node) => groupsOn(store, node).join() === '1,6'));
  assert.equal(store.map.retiredRevisions, requests.length);
});

for (const [group, step] of [
  [HIGH, 'hold'],
  [MERGED, 'load'],
  [HIGH, 'cede'],
  [MERGED, 'open'],
  [CORE, 'mergeServing'],
  [LEASES.group, 'widenReferences'],
  [CORE, 'mergeDone'],
] as const) {
  test(`a merge finishes although all nodes crash before its step '${step}'`, () => {
    const store = new ByHand({});
    store.call(txn([], [set('b'), set('x')]));
    const hold = store.hold(group, step);
    store.merge('m');
    store.until(() => hold.held.length > 0);
    for (const node of NODES) store.simulation.crash(node);
    hold.lose();
    for (const node of NODES) store.simulation.restart(node);
    store.until(() => NODES.every((node) => groupsOn(store, node).join() === '1,4'));
    store.call(set('c'));
    assert.deepEqual([ranges(store), store.keys()], ['4:', 'bcx']);
  });
}

test('a node that was down during a merge deletes its replicas of the sources, and keeps no record of them', () => {
  const store = new ByHand({});
  store.simulation.crash('c');
  store.merge('m');
  store.settle();
  store.simulation.restart('c');
  store.until(() => groupsOn(store, 'c').join() === '1,4');
  const manager = store.simulation.process(address('c', REPLICA_MANAGER));
  assert(manager instanceof ReplicaManager);
  assert.equal(manager.tombstones.size, 0);
});

test('a write whose reply was lost is not repeated, though its group is deleted and its router has a stale map', () => {
  const store = new ByHand({});
  const stale = store.leaderOf(CORE) === 'b' ? 'c' : 'b';
  const hold = store.holdAll(
    ({ to, message }) => to === address(stale, ROUTER) && ['reply', 'core'].includes(message.type),
  );
  const writes = ['b', 'x'].map((key) => store.ask(increment(bytes(key), 1n), stale));
  store.merge('m');
  store.until(() => NODES.every((node) => groupsOn(store, node).join() === '1,4'));
  const read = store.ask(range(bytes('a'), { end: bytes('z') }), stale);
  hold.held.splice(
    0,
    Number.POSITIVE_INFINITY,
    ...hold.held.filter(({ message }) => message.type === 'core').slice(-1),
  );
  hold.release();
  for (const write of writes) assert.equal(write().type, 'increment');
  const response = read();
  assert(response.type === 'range' && keysIn(response) === 'bx');
  const latest = store.call(range(bytes('a'), { end: bytes('z') }));
  assert(latest.type === 'range');
  assert.deepEqual(
    latest.kvs.map(({ version }) => version),
    [1, 1],
  );
});

/** A transaction is committed in a source of the merge and only prepared in a third group, when its coordinator dies. */
function keysAfterRecovery(): string {
  const store = new ByHand({});
  store.split('t');
  store.settle();
  const commits = store.holdAll(
    ({ to, message }) => processOf(to) === 'group/4' && ['commit', 'inquire'].includes(typeOf(message) ?? ''),
  );
  store.ask(txn([], [set('b'), set('x')]), 'c')();
  store.simulation.crash('c');
  store.merge('m');
  store.until(() => ranges(store) === '5: 4:t');
  assert.equal(keysIn(store.call(range(bytes('b')))), 'b');
  store.wait(3_000);
  commits.lose();
  store.settle();
  return store.keys();
}

test('a merged-away group is deleted only after its committed transactions are committed in every participant', (t) => {
  assert.equal(keysAfterRecovery(), 'bx');
  t.mock.getter(Participant.prototype, 'hasVotes', () => false);
  assert.equal(keysAfterRecovery(), 'b', 'the run does not need the rule');
});

test('recovery aborts a transaction that a deleted group never prepared', () => {
  const store = new ByHand({});
  store.split('t');
  store.settle();
  store.holdAll(
    ({ to, message }) =>
      processOf(to) === 'group/2' &&
      message.type === 'request' &&
      ['prepare', 'inquire'].includes(typeOf(message) ?? ''),
  );
  store.ask(txn([], [set('b'), set('x')]), 'c');
  store.simulation.crash('c');
  store.merge('m');
  store.call(set('y'));
  assert.equal(store.keys(), 'y');
});

/** The merged shard attaches `x` to a lease that only the low shard had used, and then splits. */
function keysAfterRevocation(): string {
  const store = new ByHand({ limits: { pageRowsMax: 2 } });
  const leases = [1n, 2n, 3n];
  for (const id of leases) {
    store.call({ type: 'leaseGrant', id, ttlSeconds: 600 });
    store.call(set(`b${id}`, id));
  }
  store.merge('m');
  store.settle();
  for (const id of leases) store.call(set(`x${id}`, id));
  store.split('m');
  store.settle();
  for (const id of leases) store.call({ type: 'leaseRevoke', id, grantedAt: 0 });
  return store.keys();
}

test('revoking a lease deletes keys that were attached to it after a merge, even once the merged shard has split', (t) => {
  assert.equal(keysAfterRevocation(), '');
  t.mock.method(MergeTask.prototype, 'onServing', function (this: MergeTask, context) {
    return this.onWidened(context, { type: 'loaded', below: MAX_KEY });
  });
  assert.equal(keysAfterRevocation(), 'x1x2x3', 'the run does not need the rule');
});

test('a backup reads each key once across a merge, and its compaction hold carries over to the merged group', () => {
  const store = new ByHand({ limits: { pageRowsMax: 2 } });
  const revision = Math.max(...[...'axbycwd'].map((key) => revisionOf(store.call(set(key)))));
  const shards = store.reply<Shard[]>(
    store.begin({ type: 'reprieve', reprieve: { name: 'backup', revision, forMs: 90_000 } }),
  );
  const cursors = shards.map((shard): BackupCursor => ({ type: 'unsaved', shard, revision, from: ROWS }));
  const keys: string[] = [];
  const readPage = () => {
    const page = store.reply<BackupPage>(store.begin(cursors.shift()));
    assert(page !== 'compacted');
    cursors.push(...page.rest);
    keys.push(...page.rows.map(([, row]) => toByteString(KeyValue.decode(row).key)));
  };
  readPage();
  store.merge('m');
  store.settle();
  store.call(compact(revisionOf(store.call(remove(bytes('a'), { end: bytes('z') })))));
  store.wait(5_000);
  while (cursors.length > 0) readPage();
  assert.equal(keys.sort().join(''), 'abcdwxy');
});

test('a late duplicate of each map change of a merge has no effect', () => {
  const store = new ByHand({});
  const [left, right] = store.map.shards;
  assert.deepEqual([left.group, right.group], [LOW, HIGH]);
  store.merge('m');
  store.split('m');
  store.settle();
  const { version } = store.map;
  for (const command of [
    { type: 'merge', left, right, replicas: NODES, isAutomatic: false },
    { type: 'mergeServing', group: MERGED },
    { type: 'mergeDone', group: MERGED, revisions: 1 },
  ] as const)
    store.reply(store.begin({ type: 'order', group: CORE, command }));
  store.wait(500);
  assert.equal(store.map.version, version);
});
