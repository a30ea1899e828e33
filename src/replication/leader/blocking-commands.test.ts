import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Group, Journal } from '../../../test/simulation/group.ts';

const LARGE = 'x'.repeat(20_000);

function machineWithEstimate(ms: number) {
  return class extends Journal {
    estimateExecutionMs() {
      return ms;
    }
  };
}

/** Returns a group whose followers have just voted for a large command. */
function afterLargeProposal(names: string, estimateMs: number) {
  const group = new Group(names, { machine: machineWithEstimate(estimateMs) });
  const leader = group.lead();
  group.execute(leader, 'opens the session');
  const { promised, log } = group.replica(leader).acceptor;
  const slot = log.last + 1;
  const call = group.command(leader, LARGE);
  group.run(1_000, () => group.others(leader).every((node) => group.replica(node).acceptor.log.last === slot));
  const hasKeptLeader = () => {
    assert.equal(group.outcome(call).type, 'answered');
    group.run(2_000);
    return group.sim.nodes.every((node) => group.replica(node).acceptor.promised.round === promised.round);
  };
  return { group, leader, hasKeptLeader };
}

for (const names of ['abc', 'abcde']) {
  for (const [estimateMs, isKept] of [
    [3_000, true],
    [0, false],
  ] as const) {
    const verdict = isKept ? 'stays' : 'is replaced without an estimate';
    test(`the leader of ${names.length} members, blocked by a long command, ${verdict}`, () => {
      const { group, leader, hasKeptLeader } = afterLargeProposal(names, estimateMs);
      group.sim.pause(leader, 1_500);
      assert.equal(hasKeptLeader(), isKept);
    });
  }
}

test('a leader does not assume a partition while a long command blocks its followers', () => {
  const hasGivenWay = (estimateMs: number) => {
    const { group, leader } = afterLargeProposal('abc', estimateMs);
    for (const node of group.others(leader)) group.sim.pause(node, 2_000);
    const isCutOff = () => group.replica(leader).leader.term.contact.isCutOff;
    group.run(2_500, isCutOff);
    return isCutOff();
  };
  assert.deepEqual([hasGivenWay(3_000), hasGivenWay(0)], [false, true]);
});

test('a leader that dies during a long command is replaced within five seconds, whatever its estimated duration', () => {
  const { group, leader } = afterLargeProposal('abc', 60_000);
  group.sim.pause(leader);
  group.run(5_000);
  assert.ok(group.others(leader).some((node) => group.replica(node).isLeader));
});

test("once a long command's estimated duration has passed, followers replace a frozen leader within a second", () => {
  const { group, leader } = afterLargeProposal('abc', 3_000);
  group.run(3_000);
  group.sim.pause(leader);
  group.run(1_000);
  assert.ok(group.others(leader).some((node) => group.replica(node).isLeader));
});

/**
 * Returns how long the followers take to replace a leader that can send but not receive, while its local client keeps
 * writing.
 */
function failoverUnderOneWayCut(names: string, estimateMs: number, everyMs: number, cutAtMs: number): number {
  const group = new Group(names, { machine: machineWithEstimate(estimateMs) });
  const leader = group.lead();
  group.execute(leader, 'opens the session');
  const others = group.others(leader);
  const isReplaced = () => others.some((node) => group.replica(node).isLeader);
  const startedAtMs = group.sim.nowMs;
  for (let passedMs = 0; passedMs < 60_000 && !isReplaced(); passedMs += 50) {
    if (passedMs === cutAtMs) group.sim.partition(others.map((node) => [node, leader]));
    if (passedMs % everyMs === 0) group.command(leader, LARGE, 60_000);
    group.run(50, isReplaced);
  }
  return group.sim.nowMs - startedAtMs - cutAtMs;
}

for (const names of ['abc', 'abcde']) {
  test(`large commands delay failover from a leader of ${names.length} members that cannot receive by at most 4 s`, () => {
    for (const everyMs of [350, 900, 3_700]) {
      for (const cutAtMs of [100, 3_000]) {
        const usualMs = failoverUnderOneWayCut(names, 0, everyMs, cutAtMs);
        const delayMs = failoverUnderOneWayCut(names, 60_000, everyMs, cutAtMs) - usualMs;
        assert.ok(usualMs > 0 && delayMs <= 4_000, `every ${everyMs} ms, cut at ${cutAtMs} ms: ${delayMs} ms later`);
      }
    }
  });
}

for (const [when, rests] of [
  ['that keeps hearing its followers', false],
  ['of a group that was quiescent', true],
] as const) {
  test(`a leader ${when} announces the full busy period for each large command`, () => {
    const group = new Group('abc', { machine: machineWithEstimate(60_000), rests });
    const leader = group.lead();
    const replica = group.replica(leader);
    for (const pauseMs of [100, 3_000, 3_000, 4_500, 60_000, 0]) {
      group.execute(leader, LARGE);
      assert.ok(replica.leader.term.contact.busyMs(replica.leader.term.beatAtMs) > 3_900);
      group.run(pauseMs);
      if (pauseMs === 60_000) assert.equal(replica.quiescence?.isQuiescent ?? false, rests);
    }
  });
}

test('time spent blocked on one command does not shorten the busy period announced for the next', () => {
  const { group, leader } = afterLargeProposal('abc', 60_000);
  const { term } = group.replica(leader).leader;
  group.run(1_000, () => term.proposals.size === 0);
  for (const node of group.others(leader)) group.sim.pause(node, 3_000);
  group.sim.pause(leader, 1_500);
  group.run(1_510);
  group.command(leader, LARGE);
  group.run(10);
  assert.ok(term.contact.busyMs(term.beatAtMs) > 3_900);
});

test('a leader that receives no responses does not keep postponing elections by stalling on large commands', () => {
  const { group, leader } = afterLargeProposal('abc', 60_000);
  const { term } = group.replica(leader).leader;
  group.run(100);
  group.sim.partition(group.others(leader).map((node) => [node, leader]));
  const cutAtMs = term.beatAtMs;
  for (let stall = 0; stall < 4; stall += 1) {
    group.run(500);
    group.sim.pause(leader, 400);
    group.run(410);
    group.command(leader, LARGE);
  }
  assert.ok(term.contact.busyUntilMs - cutAtMs < 4_400);
});
