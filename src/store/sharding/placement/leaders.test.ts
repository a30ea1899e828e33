import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { without } from '../../../replication/membership/membership.ts';
import { LEASES } from '../../api/shard.ts';
import { planLeaderTransfers } from './leaders.ts';
import { PlacedCluster } from './placed.fixture.ts';
import { planMoves } from './policy.ts';

test('a leader that learns of its own removal transfers leadership to a voter, and the move continues', () => {
  const cluster = new PlacedCluster([...'abc'], [...'de'], { paranoid: false }).growBy({ movesMax: 0 });
  cluster.move(2, [...'abc']);
  const replicas = () => [...'abc'].flatMap((node) => cluster.replica(node, 2) ?? []);
  cluster.until(() => replicas().every(({ quiescence }) => quiescence?.isQuiescent));
  const others = without([...'abc'], replicas().find(({ isLeader }) => isLeader)?.node ?? '');
  cluster.beginMove(2, [...others, 'd']);
  cluster.until(() => replicas().some(({ isLeader, learner }) => isLeader && learner.membership.learners.length > 0));
  for (const { learner } of replicas()) learner.membership = { ...learner.membership, voters: others };
  for (const { reconfiguration } of replicas()) reconfiguration.finish(null);
  cluster.until(() => cluster.isAt(2, [...others, 'd']));
});

test("the lease group's leader is never rebalanced, because a leader change resets lease TTLs", () => {
  const overview = new PlacedCluster([...'abc']).growBy({ partitions: 5 }).overview();
  const transferees = planLeaderTransfers(
    { ...overview, groups: overview.groups.map((group) => ({ ...group, leader: 'a' })) },
    new Set(),
  );
  assert(transferees.size > 0 && !transferees.has(LEASES.group));
});

/** Returns a view in which each node leads one shard and follows two, and the first one also leads the core. */
function evenView(nodeCount) {
  const { settings, groups } = new PlacedCluster([...'abc']).growBy().overview();
  const names = Array.from({ length: nodeCount }, (_, at) => `n${at}`);
  const healthy = { health: 'live', isDraining: false, isClosed: false };
  return {
    settings,
    splits: [],
    nodes: names.map((node, at) => ({ ...healthy, node, domain: node, core: at === 0 ? 'leader' : 'learner' })),
    groups: names.map((leader, at) => ({
      ...groups.at(-1),
      group: at + 2,
      leader,
      replicas: [0, 1, 2].map((offset) => names[(at + offset) % nodeCount]),
    })),
  };
}

test("in a large cluster, the sequencer's node gives up its leaderships and keeps its replicas", () => {
  const view = evenView(24);
  assert.deepEqual(planLeaderTransfers(view, new Set()), new Map([[2, 'n1']]));
  assert.equal(planMoves(view, new Set()).size, 0);
  view.groups[0].leader = 'n1';
  assert.equal(planLeaderTransfers(view, new Set()).size, 0);
});

test("in a small cluster, the sequencer's node leads a shard too", () => {
  assert.equal(planLeaderTransfers(evenView(5), new Set()).size, 0);
});

/** Returns a view of nodes with one-letter names. The first group holds the leases, and each one's first replica leads. */
function viewOf(replicaSets, loads = []) {
  const { nodes, groups, ...rest } = evenView(3);
  return {
    ...rest,
    nodes: [...new Set(replicaSets.join(''))].map((node) => ({ ...nodes[1], node, domain: node })),
    groups: replicaSets.map((names, at) => ({
      ...groups[0],
      group: LEASES.group + at,
      leader: names[0],
      replicas: [...names],
      load: loads[at] ?? 0,
    })),
  };
}

const transfersIn = (view, recent = []) => Object.fromEntries(planLeaderTransfers(view, new Set(recent)));

test('the lease group counts like a shard in leader balancing only if it is busy', () => {
  const groups = ['abc', 'bac', 'bac', 'cab'];
  assert.deepEqual(transfersIn(viewOf(groups)), { 2: 'a' });
  assert.deepEqual(transfersIn(viewOf(groups, [100, 1_000, 1_000, 1_000])), { 2: 'a' });
  assert.deepEqual(transfersIn(viewOf(groups, [1_000, 1_000, 1_000, 1_000])), {});
});

test("the lease group's replicas do not move for a small difference in load", () => {
  assert.equal(planMoves(viewOf(['abc', 'abc', 'def'], [0, 1_000, 0]), new Set()).size, 0);
});

const CHAIN = ['dbc', 'abc', 'abc', 'bcd', 'cab'];

test('a chain of leadership transfers reaches a node that shares no shard with the overloaded node, and is all-or-nothing', () => {
  const view = viewOf(CHAIN);
  assert.deepEqual(transfersIn(view), { 2: 'b', 4: 'd' });
  assert.deepEqual(transfersIn(viewOf(CHAIN, [0, 1_000, 1_050, 950, 1_000])), { 2: 'b', 4: 'd' });
  assert.deepEqual(transfersIn(view, [4]), {});
  assert.deepEqual(transfersIn({ ...view, settings: { ...view.settings, movesMax: 1 } }), {});
});

test('a chain of leadership transfers stays within the preferred leader domain', () => {
  const view = viewOf(CHAIN);
  const nodes = view.nodes.map((one) => ({ ...one, domain: one.node === 'd' ? 'west' : 'east', leaderDomain: 'east' }));
  assert.deepEqual(transfersIn({ ...view, nodes }), {});
});

test('leadership transfers converge from any layout, and small load fluctuations cause no further transfers', async () => {
  const group = fc.tuple(fc.shuffledSubarray([...'abcdefgh'], { minLength: 3, maxLength: 3 }), fc.nat(3_000));
  const holds = fc.property(fc.array(group, { maxLength: 16, size: 'max' }), (groups) => {
    const view = viewOf(groups.map(([replicas]) => replicas.join('')));
    for (let round = 0; round < 20; round += 1) {
      for (const [at, one] of view.groups.entries()) one.load = groups[at][1] + 20 * ((at + round) % 2);
      const transfers = transfersIn(view);
      for (const one of view.groups) one.leader = transfers[one.group] ?? one.leader;
      if (round >= 10) assert.deepEqual(transfers, {});
    }
  });
  await fc.assert(holds, { seed: 1, numRuns: 40 });
});

test('planning leadership transfers visits each node only a few times, even if no transfers can reach the least loaded nodes', (t) => {
  const names = [...'abcdefghijklmnop'];
  const ring = names.map((name, at) => `${name}${names.at(at - 1)}${names.at(at - 5)}`);
  const view = viewOf(['yxz', 'xyz', ...ring, ...ring, ...ring]);
  const { mock: lookups } = t.mock.method(Map.prototype, 'get');
  planLeaderTransfers(view, new Set());
  // Each visit of a node looks up its list of transfers, so these lookups count the visits.
  const count = lookups.calls.filter(({ result }) => Array.isArray(result)).length;
  assert(count <= 3 * names.length, `${count} visits`);
});
