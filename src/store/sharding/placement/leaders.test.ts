import assert from 'node:assert/strict';
import { test } from 'node:test';
import { without } from '../../../replication/membership/membership.ts';
import { LEASES } from '../../api/shard.ts';
import { planLeaderTransfers } from './leaders.ts';
import { PlacedCluster } from './placed.fixture.ts';
import { planMoves } from './policy.ts';

test('a leader that has learned of its own removal hands over to a voter, and the move goes on', () => {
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

test('the leases keep their leader, as each new one gives them their full time again', () => {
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
