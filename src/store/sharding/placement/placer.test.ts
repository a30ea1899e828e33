// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { everyone } from '../../../exports/protocols.ts';
import { fromByteString } from '../../api/byte-string.ts';
import { simulatedDiskSpace } from '../../machine/node.ts';
import { put } from '../../machine/requests.ts';
import { REPLICA_MANAGER } from '../map.ts';
import { PlacedCluster } from './placed.fixture.ts';

const ABC = ['a', 'b', 'c'];
const numbered = (at: number) => `k${String(at).padStart(4, '0')}`;

test('a sharded single-node store gains replicas and voters as nodes join, and later nodes stay learners', () => {
  const cluster = new PlacedCluster(['a']);
  cluster.put('k');
  cluster.growBy({ partitions: 3 });
  assert.match(cluster.overview().obstacles.join(), /only 1 of the nodes can host one: add a node/);
  for (const node of ['b', 'c', 'd']) cluster.join(node);
  cluster.until(() => [...ABC, 'd'].every((node) => cluster.held(node) === 3));
  assert.deepEqual([cluster.members.voters, cluster.members.learners], [ABC, ['d']]);
  assert.match(cluster.wish({ type: 'split', at: 'k' }) ?? '', /fixed in number/);
  cluster.assertWhole();
});

test("a dead node's replicas and vote are replaced within its domain, and it deletes its old replicas on return", () => {
  const cluster = new PlacedCluster(ABC, ['a2', 'c2']).growBy({ bounds: ['m'] });
  for (const key of ['k', 'x']) cluster.put(key);
  const held = [1, 2, 3].filter((group) => cluster.replica('c', group));
  assert(held.length > 0);
  cluster.simulation.crash('c');
  cluster.until(() => cluster.held('c') === 0 && cluster.members.learners.includes('c'));
  assert.deepEqual([cluster.held('c2'), cluster.members.voters], [3, ['a', 'b', 'c2']]);
  cluster.growBy({ movesMax: 0 });
  cluster.simulation.restart('c');
  cluster.until(() => held.every((group) => cluster.replica('c', group)));
  cluster.until(() => held.every((group) => !cluster.replica('c', group)));
  cluster.simulation.crash('b');
  cluster.assertWhole();
});

test('a move is reverted if its target dies, and a split finishes although an initial voter of its new group dies', () => {
  const cluster = new PlacedCluster(ABC, ['d', 'e']).growBy({ movesMax: 0 });
  cluster.put('x');
  for (const group of [1, 2]) cluster.move(group, ABC);
  cluster.beginMove(2, ['a', 'b', 'd']);
  cluster.until(() => cluster.replica('a', 2)?.learner.membership.learners.length === 1);
  cluster.simulation.crash('d');
  assert.equal(cluster.wish({ type: 'split', at: 'm' }), null);
  cluster.until(() => cluster.map.shards.length === 2);
  assert(cluster.map.groups.get(3)?.initialVoters.includes('d'));
  cluster.growBy({ movesMax: 8 });
  cluster.until(
    () => cluster.held('d') === 0 && [...cluster.map.groups.values()].every(({ replicas }) => replicas.length === 3),
  );
  cluster.assertWhole();
});

test('a drained node is removed; a drain is denied if too few nodes would remain, and can be undone', () => {
  const cluster = new PlacedCluster(ABC).growBy({ movesMax: 0 });
  cluster.put('k');
  assert.match(cluster.wish({ type: 'drain', node: 'b' }) ?? '', /only 2 of the nodes would remain; add a node first/);
  cluster.join('d');
  for (const type of ['drain', 'undrain'] as const) assert.equal(cluster.wish({ type, node: 'c' }), null);
  assert.equal(cluster.wish({ type: 'drain', node: 'b' }), null);
  cluster.growBy({ movesMax: 1 });
  cluster.until(() => cluster.members.removed.includes('b') && cluster.map.draining.length === 0);
  assert.deepEqual(cluster.members.voters, ['a', 'c', 'd']);
  for (const node of ['b', 'c']) cluster.simulation.crash(node);
  cluster.assertWhole();
});

test('a member that a group needs cannot be removed, and a replaced member is drained first', () => {
  const cluster = new PlacedCluster(ABC, ['d', 'e']).growBy({ movesMax: 0 });
  cluster.put('k');
  cluster.move(2, ['c', 'd', 'e']);
  assert.match(cluster.changeMembers({ type: 'remove', node: 'd' }) ?? '', /drain it/);
  for (const node of ['d', 'e']) cluster.simulation.crash(node);
  cluster.wait(800);
  assert.match(cluster.changeMembers({ type: 'remove', node: 'd' }) ?? '', /group 2 could be left with no quorum/);
  cluster.simulation.restart('e');
  cluster.wait(500);
  assert.equal(cluster.changeMembers({ type: 'remove', node: 'd' }), null);
  assert.match(cluster.changeMembers({ type: 'addLearner', node: 'd' }) ?? '', /another name/);
  cluster.join('f', 'e');
  cluster.growBy({ movesMax: 8 });
  cluster.until(() => cluster.members.removed.includes('e'));
  assert.deepEqual([everyone(cluster.members), cluster.held('d'), cluster.held('e')], [[...ABC, 'f'], 0, 0]);
  cluster.assertWhole();
});

test("a large store is sharded into several ranges, which split in half, but one key's history is never split", () => {
  const cluster = new PlacedCluster(['a']);
  const value = 'v'.repeat(1_000);
  for (let at = 0; at < 36; at += 1) cluster.put(numbered(at), value);
  cluster.growBy({ splitBytes: 20_000 });
  const bounds = () => cluster.map.shards.slice(1).map(({ from }) => from);
  assert.deepEqual(bounds(), [9, 18, 27].map(numbered));
  for (let at = 36; at < 47; at += 1) cluster.put(numbered(at), value);
  cluster.until(() => bounds().length === 4);
  assert.equal(bounds().at(-1), numbered(37));
  for (let at = 0; at < 60; at += 1) cluster.put(numbered(0), value);
  cluster.wait(2_000);
  assert.deepEqual(bounds(), [1, 9, 18, 27, 37].map(numbered));
  cluster.assertWhole();
});

test('a busy range splits at its load median, but not for one hot key or for appended keys', () => {
  const boundsUnder = (keyAt: (at: number) => number) => {
    const cluster = new PlacedCluster(['a']).growBy({ splitLoad: 70 });
    for (let at = 0; at < 130; at += 1) {
      cluster.put(numbered(keyAt(at)));
      cluster.wait(10 - (cluster.simulation.nowMs % 10));
    }
    return cluster.map.shards.slice(1).map(({ from }) => from);
  };
  assert.deepEqual(
    boundsUnder((at) => at % 4),
    [numbered(2)],
  );
  assert.deepEqual(
    boundsUnder((at) => (at % 20 === 0 ? 0 : 7)),
    [],
  );
  assert.deepEqual(
    boundsUnder((at) => at),
    [],
  );
});

test('a short burst of load moves no replica', () => {
  const cluster = new PlacedCluster([...ABC, 'd', 'e']).growBy({ bounds: ['g', 'm', 't'], splitLoad: 10 });
  cluster.wait(10_000);
  const { version } = cluster.map;
  for (const untilMs = cluster.simulation.nowMs + 300; cluster.simulation.nowMs < untilMs; cluster.wait(10))
    cluster.put('hot');
  cluster.assertNever(() => cluster.map.version !== version, 3_000);
});

test('idle groups stay quiescent once leaders are balanced, yet still react to a leadership transfer request and to low disk space', () => {
  const cluster = new PlacedCluster(ABC).growBy({ partitions: 5 });
  const replicasAt = (node: string) => [...cluster.map.groups.keys()].map((group) => cluster.replica(node, group));
  const led = (node: string) => replicasAt(node).filter((replica) => replica?.isLeader).length;
  const allRest = () => ABC.flatMap(replicasAt).every((replica) => replica?.quiescence?.isQuiescent);
  cluster.until(() => ABC.every((node) => led(node) === 2) && allRest());
  const { simulation } = cluster;
  cluster.assertNever(() => !allRest(), 2_000);
  assert(cluster.overview().groups.every(({ leader, load }) => leader !== null && load === 0));

  simulation.deliver('c', REPLICA_MANAGER, { type: 'abdicate' });
  cluster.wait(1_500);
  assert.deepEqual(ABC.map(led), [3, 3, 0]);
  for (const node of ABC) simulation.deliver(node, REPLICA_MANAGER, simulatedDiskSpace(false));
  cluster.wait(200);
  assert.partialDeepStrictEqual(cluster.call(put(fromByteString('k'), fromByteString('v'))), { code: 'noSpace' });
});
