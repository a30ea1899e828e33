import assert from 'node:assert/strict';
import { test } from 'node:test';
import { without } from '../../../replication/membership.ts';
import { LEASES } from '../../api/shard.ts';
import { PlacedCluster } from './placed.fixture.ts';
import { planLeaderTransfers } from './policy.ts';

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
