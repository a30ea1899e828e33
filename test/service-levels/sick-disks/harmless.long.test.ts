/** Stalls in which no member may cut itself off, or in which that must harm nobody. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FAULT_NAMES, failedReads, leads, probes, testPassingStall, withLoad } from './cases.suite.ts';
import { FAULTS, ROLES } from './cluster.ts';

for (const role of ROLES) for (const fault of FAULT_NAMES) testPassingStall(role, fault, 1);
for (const role of ['follower', 'shard'] as const) testPassingStall(role, 'disk', 3);

for (const role of ['leader', 'shard'] as const) {
  for (const fault of FAULT_NAMES)
    test(`if all disks have the fault "${fault}", nobody is cut off, and all stay ready (${role})`, () =>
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
      { role, seed: 1 },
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

test('if all disks hang in turn, the first member returns, and reads go on everywhere', () =>
  withLoad(
    { role: 'leader', seed: 1 },
    async (cluster, members) => {
      for (const member of members) {
        cluster.sicken(member, FAULTS.disk);
        await cluster.sleep(8_000);
      }
      for (const member of members) assert.deepEqual((await probes(member)).slice(0, 3), [200, 200, 200]);
    },
    1,
  ));

test('a member returns once another is down, and reads go on', () =>
  withLoad({ role: 'follower', seed: 1 }, async (cluster, [sick, ...others]) => {
    cluster.sicken(sick, FAULTS.flush);
    await cluster.until('the member is cut off', () => sick.node.isCutOff);
    const leader = others.find(leads);
    cluster.crash(others.find((member) => member !== leader));
    await cluster.sleep(5_000);
    assert.equal(sick.node.isCutOff, false);
    assert(await leader.catchUp(5_000));
  }));

test('two members of five cut themselves off together', () =>
  withLoad({ role: 'leader', seed: 1, size: 5 }, async (cluster, [first, second], load) => {
    for (const member of [first, second]) cluster.sicken(member, FAULTS.disk);
    await cluster.sleep(10_000);
    const fromMs = cluster.nowMs;
    await cluster.sleep(10_000);
    assert.deepEqual([first.node.isCutOff, second.node.isCutOff], [true, true]);
    const puts = load.samples.filter((each) => each.client === 'native' && each.operation === 'put');
    assert(puts.some(({ startMs, doneMs }) => startMs > fromMs && Number.isFinite(doneMs)));
  }));
