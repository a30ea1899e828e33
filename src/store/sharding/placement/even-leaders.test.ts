// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlacedCluster } from './placed.fixture.ts';

const LETTERS = [...'abcdefghijklmnop'];

function grow(nodes, settings, coreVoters = 3) {
  const cluster = new PlacedCluster(nodes.slice(0, coreVoters), nodes.slice(coreVoters), { paranoid: false });
  return cluster.growBy({ coreVoters, ...settings });
}

/** Waits until each node leads one shard and holds three, and checks that this lasts for several cooldowns. */
function assertBecomesEven(cluster, nodes) {
  const replicasOn = (node) => cluster.map.shards.flatMap(({ group }) => cluster.replica(node, group) ?? []);
  const count = (node) => `${replicasOn(node).filter(({ isLeader }) => isLeader).length} of ${replicasOn(node).length}`;
  cluster.wait(8_000);
  assert.deepEqual(
    nodes.map(count),
    nodes.map(() => '1 of 3'),
  );
  const leaders = nodes.flatMap(replicasOn).filter(({ isLeader }) => isLeader);
  const { version } = cluster.map;
  cluster.assertNever(() => cluster.map.version !== version || leaders.some(({ isLeader }) => !isLeader), 3_000);
}

for (const count of [3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 16]) {
  test(`each of ${count} nodes leads one of ${count} shards, and hosts three replicas`, () => {
    const nodes = LETTERS.slice(0, count);
    assertBecomesEven(grow(nodes, { partitions: count }), nodes);
    assertBecomesEven(grow(nodes, { bounds: nodes.slice(1) }, count < 5 ? 3 : 5), nodes);
  });
}

test('leaders and replicas are balanced over three zones', () => {
  const nodes = 'a b c a2 b2 c2 a3 b3 c3'.split(' ');
  assertBecomesEven(grow(nodes, { partitions: 9 }), nodes);
});

for (const [event, downMs] of [
  ['restarts', 1_000],
  ['returns after its replicas were replaced', 6_000],
]) {
  test(`leaders and replicas are rebalanced after a node ${event}`, () => {
    const nodes = LETTERS.slice(0, 7);
    const cluster = grow(nodes, { partitions: 7 });
    for (const node of nodes) {
      cluster.simulation.crash(node);
      cluster.wait(downMs);
      cluster.simulation.restart(node);
      assertBecomesEven(cluster, nodes);
    }
  });
}

test('leaders and replicas are rebalanced after a join and a split, in either order', () => {
  const nodes = LETTERS.slice(0, 3);
  const cluster = grow(nodes, { bounds: nodes.slice(1) });
  for (const node of LETTERS.slice(3, 8)) {
    const steps = [() => cluster.join(node), () => assert.equal(cluster.wish({ type: 'split', at: node }), null)];
    for (const step of nodes.length % 2 === 0 ? steps : steps.reverse()) {
      step();
      cluster.wait(3_000);
    }
    nodes.push(node);
    assertBecomesEven(cluster, nodes);
  }
});

test('a restarted node gets only one leadership, even if the placer runs again before the transfer is reported', () => {
  for (let seed = 1; seed <= 10; seed += 1) {
    const cluster = new PlacedCluster([...'abc'], [], { paranoid: false, seed });
    cluster.growBy({ partitions: 3, reportMs: 1_000, deadMs: 60_000 }).wait(20_000);
    const led = () => cluster.map.shards.filter(({ group }) => cluster.replica('b', group)?.isLeader).length;
    cluster.simulation.crash('b');
    cluster.wait(2_000);
    cluster.simulation.restart('b');
    cluster.assertNever(() => led() > 1, 10_000);
    assert.equal(led(), 1);
  }
});
