import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Group, type GroupOptions, Journal } from '../../../test/simulation/group.ts';
import { address } from '../../exports/kernel.ts';
import { DEFAULT_TIMING } from '../../replication/options.ts';
import { PULSE } from '../../replication/quiescence/node-heartbeat.ts';
import { electionTiming } from './election-settings.ts';

function timingOf(electionMs: number | undefined, heartbeatMs?: number): ReturnType<typeof electionTiming> {
  return electionTiming({ name: 'timeout', ms: electionMs }, { name: 'interval', ms: heartbeatMs }, RangeError);
}

test('a missing election timeout or heartbeat interval is derived from the other setting', () => {
  assert.deepEqual(timingOf(undefined), {});
  assert.deepEqual(timingOf(5_000), { heartbeatMs: 50, electionMs: 250, toleratedStallMs: 5_000 });
  assert.deepEqual(timingOf(100), { heartbeatMs: 20, electionMs: 100, toleratedStallMs: 100 });
  assert.deepEqual(timingOf(undefined, 100), { heartbeatMs: 100, electionMs: 250, toleratedStallMs: 1_000 });
  assert.deepEqual(timingOf(undefined, 2_000), { heartbeatMs: 500, electionMs: 250, toleratedStallMs: 10_000 });
});

test("settings outside etcd's limits are refused", () => {
  for (const ms of [0, 50_001, 1.5, Number.NaN]) assert.throws(() => timingOf(ms), /timeout must be .* 5 to 50000/);
  assert.throws(() => timingOf(1_000, 0), /interval must be .* from 1 to 10000: got 0/);
  assert.throws(() => timingOf(1_000, 201), /timeout must be at least 5 times interval: got 1000 ms and 201 ms/);
});

function started(options: GroupOptions): { group: Group; leader: string; round: () => number } {
  const group = new Group('abc', options);
  const leader = group.lead();
  group.execute(leader, 'first');
  const round = () => Math.max(...group.others(leader).map((node) => group.replica(node).acceptor.promised.round));
  return { group, leader, round };
}

for (const rests of [false, true]) {
  describe(`with an election timeout of 5 s, ${rests ? 'a quiescent' : 'an active'} group`, () => {
    const options = { timing: timingOf(5_000, 500), rests };

    test('a group keeps a leader that stalls for 4 s, although its connections close and a follower restarts', () => {
      const { group, leader, round } = started(options);
      group.run(2_000);
      assert.equal(group.replica(leader).quiescence?.isQuiescent ?? false, rests);
      const before = round();
      group.sim.pause(leader, 4_000);
      for (const node of group.others(leader))
        for (const process of rests ? ['replica', PULSE] : ['replica'])
          group.sim.deliver(node, process, { type: 'disconnected', node: leader }, address(node, 'host'));
      group.run(1_000);
      const [follower = ''] = group.others(leader);
      group.sim.crash(follower);
      group.sim.restart(follower);
      group.run(10_000);
      assert.deepEqual([group.leaders(), round()], [[leader], before]);
    });

    test('a group replaces a dead leader after one to two election timeouts, even after stalls', () => {
      const { group, leader } = started(options);
      for (let count = 0; count < 3; count += 1) {
        group.sim.pause(leader, 4_000);
        group.run(5_000);
      }
      group.sim.crash(leader);
      const crashedAtMs = group.sim.nowMs;
      group.lead();
      const tookMs = group.sim.nowMs - crashedAtMs;
      assert.ok(tookMs >= 4_500 && tookMs <= 10_000, `${tookMs} ms`);
    });
  });
}

test('a long election timeout delays neither the first start nor a restart of all members', () => {
  const group = new Group('abc', { timing: timingOf(50_000) });
  group.run(1_000);
  assert.equal(group.leaders().length, 1);
  for (const node of 'abc') group.sim.crash(node);
  for (const node of 'abc') group.sim.restart(node);
  group.run(1_000);
  assert.equal(group.leaders().length, 1);
});

test('a long election timeout does not delay the election after a restart of the leader', () => {
  const { group, leader } = started({ timing: timingOf(50_000, 500) });
  group.sim.crash(leader);
  group.sim.restart(leader);
  group.run(1_000);
  assert.equal(group.leaders().length, 1);
});

test('a partitioned leader steps down after two election timeouts', () => {
  const { group, leader } = started({ timing: timingOf(5_000, 500) });
  group.sim.isolate((node) => node === leader);
  group.run(11_000);
  assert.equal(group.replica(leader).isLeader, false);
});

test('a long heartbeat interval does not change the leader lease, and client leases still expire', () => {
  let polls = 0;
  class Polled extends Journal {
    override due(): Uint8Array[] {
      polls += 1;
      return [];
    }
  }
  const { group, leader } = started({ timing: timingOf(5_000, 500), machine: Polled });
  const { term } = group.replica(leader).leader;
  group.run(1_000);
  const [beat, polled] = [term?.beat ?? 0, polls];
  group.run(10_000);
  assert.deepEqual([term?.leaseMs, (term?.beat ?? 0) - beat, polls - polled], [DEFAULT_TIMING.leaseMs, 20, 20]);
});
