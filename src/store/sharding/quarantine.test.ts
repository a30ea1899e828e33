import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AdministeredCluster } from '../admin/simulated-admin.fixture.ts';
import { RemovedError } from '../server/member/errors.ts';
import { removalError } from '../server/member/removal.ts';
import { activeCorruptAlarms, applyCorruptAlarmCommand } from './core/corrupt-alarms.ts';
import { CORE } from './map.ts';

const GROUP = 2;

function shardedCluster() {
  const cluster = new AdministeredCluster(['a', 'b', 'c'], ['d']).growBy();
  cluster.move(GROUP, ['a', 'b', 'c']);
  cluster.put('key');
  return cluster;
}

function order(cluster, command) {
  cluster.reply(cluster.begin({ type: 'order', group: CORE, command }));
}

function quarantine(cluster, node, group) {
  const majority = ['a', 'b', 'c'].filter((other) => other !== node);
  order(cluster, { type: 'raiseCorrupt', cluster: cluster.members.cluster, group, suspects: [node], majority });
  cluster.until(() => cluster.replica(node, GROUP).quarantine.isActive);
}

test('a quarantined replica executes nothing, and is not deleted when its group moves away or its node restarts', () => {
  const cluster = shardedCluster();
  quarantine(cluster, 'c', GROUP);
  const { chosen } = cluster.replica('c', GROUP).learner;
  cluster.put('later');
  cluster.move(GROUP, ['a', 'b', 'd']);
  cluster.simulation.crash('c');
  cluster.simulation.restart('c');
  cluster.wait(15_000);
  cluster.assertWhole();
  const { learner, machine, isLeader } = cluster.replica('c', GROUP);
  assert.deepEqual([learner.chosen, machine.store.stats().keys, isLeader], [chosen, 1, false]);
  assert.equal(cluster.overview().nodes.find(({ node }) => node === 'c').isClosed, true);
});

test("a quarantined core replica stops the node's other replicas, even after a restart without peers", () => {
  const cluster = shardedCluster();
  quarantine(cluster, 'c', CORE);
  cluster.wait(100);
  cluster.put('later');
  cluster.cut(['c'], ['a', 'b', 'd']);
  cluster.simulation.crash('c');
  cluster.simulation.restart('c');
  cluster.wait(100);
  assert(cluster.coreAt('c').quarantine.isActive && cluster.replica('c', GROUP).quarantine.isActive);
  cluster.assertWhole();
});

test('a node that is drained with a quarantined replica is told to keep its data', () => {
  const cluster = shardedCluster();
  quarantine(cluster, 'c', GROUP);
  assert.equal(cluster.wish({ type: 'drain', node: 'c' }), null);
  cluster.until(() => cluster.members.removed.includes('c'));
  cluster.assertWhole();
  assert.equal(cluster.replica('c', GROUP).machine.store.stats().keys, 1);
  const error = removalError(cluster.coreAt('c'), 'data');
  assert(!(error instanceof RemovedError), 'a RemovedError says that the data can be deleted');
  assert.match(error.message, /may be the only correct copy/);
});

test('a disaster recovery lifts the quarantine', () => {
  const cluster = shardedCluster();
  quarantine(cluster, 'c', GROUP);
  order(cluster, { type: 'beginRecovery', revision: 1_000_000 });
  cluster.put('later');
  cluster.until(() => cluster.replica('c', GROUP).machine.store.stats().keys === 2);
});

test('a second verdict does not stop the replicas that the first has left', () => {
  const raise = (alarms, suspects, majority) =>
    applyCorruptAlarmCommand(alarms, { type: 'raiseCorrupt', cluster: '1', group: GROUP, suspects, majority });
  const summary = (alarms) => alarms.map(({ node, isQuarantined }) => `${node}${isQuarantined ? ' stopped' : ''}`);
  const first = raise(raise([], ['a', 'c'], []), ['c'], ['a', 'b']);
  assert.deepEqual(summary(first), ['c stopped']);
  const second = raise(first, ['a'], ['b', 'c']);
  assert.deepEqual(summary(second), ['c stopped', 'a']);

  const disarm = (alarms, node) => applyCorruptAlarmCommand(alarms, { type: 'disarmCorrupt', node });
  assert.deepEqual(summary(disarm(disarm(second, 'a'), 'c')), ['c stopped']);
  assert.deepEqual(activeCorruptAlarms(second, { cluster: 'forced', voters: ['c'], learners: [] }), []);
});
