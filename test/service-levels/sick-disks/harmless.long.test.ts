/** Disk stalls in which no member may isolate itself, or in which its isolation must do no harm. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { put } from '../../../src/store/machine/requests.ts';
import { changeCorruptAlarms } from '../../../src/store/server/maintenance/corrupt-alarms.ts';
import { CORE } from '../../../src/store/sharding/map.ts';
import { FAULT_NAMES, failedReads, leads, probes, testPassingStall, withLoad } from './cases.suite.ts';
import { FAULTS, ROLES, SickCluster } from './cluster.ts';
import { PINNED } from './load.ts';

/**
 * With this seed, the first member's successor as leader stalls last. If it stalls second, as with about half of the seeds,
 * the first member cannot catch up, and its clients lose reads. The manual states this limit.
 */
const IN_TURN_SEED = 4;

for (const role of ROLES) testPassingStall(role, 'disk', 1);
for (const role of ['leader', 'shard'] as const)
  for (const fault of ['log', 'flush', 'slow'] as const) testPassingStall(role, fault, 1);
for (const role of ['follower', 'shard'] as const) testPassingStall(role, 'disk', 3);

for (const role of ['leader', 'shard'] as const) {
  for (const fault of FAULT_NAMES)
    test(`if all disks have the fault "${fault}", no member isolates itself, and all stay ready (${role})`, () =>
      withLoad({ role, seed: 1 }, async (cluster, members) => {
        const cures = members.map((member) => cluster.sicken(member, FAULTS[fault]));
        await cluster.sleep(40_000);
        for (const member of members) assert.deepEqual((await probes(member)).slice(0, 3), [200, 200, 200]);
        for (const cure of cures) cure();
        await cluster.sleep(10_000);
        assert.deepEqual([...cluster.cutOffAtMs], []);
      }));

  test(`disks that stall one after another fail no read and lose no lock (${role})`, () =>
    withLoad(
      { role, seed: IN_TURN_SEED },
      async (cluster, members, load) => {
        for (const member of [...members, ...members]) {
          const cure = cluster.sicken(member, FAULTS.disk);
          await cluster.sleep(6_000);
          cure();
        }
        await cluster.sleep(20_000);
        assert.deepEqual([failedReads(load, cluster.nowMs - 10_000), load.lostLocks], [[], []]);
      },
      1,
    ));
}

test('if all disks hang in turn, the first member ends its isolation, and every member serves reads', () =>
  withLoad(
    { role: 'leader', seed: IN_TURN_SEED },
    async (cluster, members) => {
      for (const member of members) {
        cluster.sicken(member, FAULTS.disk);
        await cluster.sleep(8_000);
      }
      for (const member of members) assert.deepEqual((await probes(member)).slice(0, 3), [200, 200, 200]);
    },
    1,
  ));

for (const seed of [1, 2, 8])
  test(`a second disk that hangs in an idle store stops no reads (seed ${seed})`, () =>
    SickCluster.run({ role: 'leader', seed }, async (cluster) => {
      const members = cluster.byRole;
      cluster.sicken(members[0], FAULTS.disk);
      await members[0].call(put('key', 'value'));
      await cluster.sleep(1_500);
      cluster.sicken(members[1], FAULTS.disk);
      await cluster.sleep(30_000);
      for (const member of members) assert.deepEqual((await probes(member)).slice(0, 3), [200, 200, 200]);
    }));

test('a member with a stalled disk does not isolate itself if the quorum would then need a quarantined peer', () =>
  withLoad(
    { role: 'leader', seed: 1 },
    async (cluster, [sick, healthy, quarantined]) => {
      const { node, core } = sick;
      const verdict = { suspects: [quarantined.name], majority: [sick.name, healthy.name] };
      const command = { type: 'raiseCorrupt', cluster: core.learner.membership.cluster, group: CORE, ...verdict };
      await changeCorruptAlarms({ node, core, sleep: (ms) => cluster.sleep(ms) }, command);
      await cluster.until('the peer is quarantined', () => quarantined.lifecycle.isQuarantined);
      cluster.sicken(sick, FAULTS.disk);
      await cluster.sleep(20_000);
      assert.deepEqual([sick.node.isCutOff, await healthy.catchUp(5_000)], [false, true]);
    },
    0.5,
  ));

// The first member cannot catch up from peers whose logs hang. The manual states this limit.
test('if the other disks stall while a member is isolated, only clients that know no other member lose reads', () =>
  withLoad(
    { role: 'leader', seed: 1 },
    async (cluster, [first, ...others], load) => {
      const cureFirst = cluster.sicken(first, FAULTS.disk);
      await cluster.sleep(6_000);
      const cures = others.map((member) => cluster.sicken(member, FAULTS.disk));
      await cluster.sleep(2_000);
      cureFirst();
      await cluster.sleep(6_000);
      for (const cure of cures) cure();
      await cluster.sleep(20_000);
      const failedGets = failedReads(load, cluster.nowMs - 10_000).filter((read) => read.startsWith('get'));
      assert.deepEqual(failedGets.sort(), PINNED.map((client) => `get of ${client}`).sort());
      assert.deepEqual(await probes(first), [200, 200, 200, 200]);
    },
    0.5,
  ));

test('a defragmentation that blocks writes does not make a member isolate itself', () =>
  withLoad({ role: 'leader', seed: 1 }, async (cluster, [leader]) => {
    leader.node.reclaim = async () => {
      const resumeFlushes = cluster.sicken(leader, FAULTS.flush);
      await cluster.sleep(30_000);
      assert(leader.core.learner.isFlushBehind(leader.core.limits));
      resumeFlushes();
    };
    await leader.reclaim();
    await cluster.sleep(5_000);
    assert.deepEqual([...cluster.cutOffAtMs], []);
  }));

test('an isolated member rejoins once another member is down, and reads continue', () =>
  withLoad({ role: 'follower', seed: 1 }, async (cluster, [sick, ...others]) => {
    cluster.sicken(sick, FAULTS.flush);
    await cluster.until('the member is cut off', () => sick.node.isCutOff);
    const leader = others.find(leads);
    cluster.crash(others.find((member) => member !== leader));
    await cluster.sleep(5_000);
    assert.equal(sick.node.isCutOff, false);
    assert(await leader.catchUp(5_000));
  }));

test('two of five members with stalled disks can isolate themselves at the same time', () =>
  withLoad({ role: 'leader', seed: 1, size: 5 }, async (cluster, [first, second], load) => {
    for (const member of [first, second]) cluster.sicken(member, FAULTS.disk);
    await cluster.sleep(10_000);
    const fromMs = cluster.nowMs;
    await cluster.sleep(10_000);
    assert.deepEqual([first.node.isCutOff, second.node.isCutOff], [true, true]);
    const puts = load.samples.filter((each) => each.client === 'native' && each.operation === 'put');
    assert(puts.some(({ startMs, doneMs }) => startMs > fromMs && Number.isFinite(doneMs)));
  }));
