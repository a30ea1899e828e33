import assert from 'node:assert/strict';
import { test } from 'node:test';
import { reportReadiness } from './readiness.ts';

/** Returns a member's readiness reports in virtual time, each prefixed with the second at which it was sent. */
async function reportsOf({
  leaderAtMs = 0,
  coreAtMs = 0,
  shardsAtMs = 0,
  failsAtMs = 300_000,
  outageMs = [0, 0],
  isDisk = false,
}) {
  let nowMs = 0;
  const setTimer = (delayMs, callback) => {
    nowMs += delayMs;
    member.hasLeader = nowMs >= leaderAtMs && !(nowMs >= outageMs[0] && nowMs < outageMs[1]);
    member.node.isCutOff = isDisk && !member.hasLeader;
    if (member.hasLeader) member.leaderLostAtMs = nowMs;
    if (nowMs >= failsAtMs) member.lifecycle.failure = new Error('failed');
    callback();
  };
  const member = {
    environment: { now: () => nowMs, setTimer },
    lifecycle: { failure: null },
    node: { isCutOff: false },
    hasLeader: false,
    awaitedMembers: () => [],
    leaderLostAtMs: Number.NEGATIVE_INFINITY,
    status: () => ({ leader: 'b' }),
    call: async () => assert(nowMs >= coreAtMs, 'timed out'),
    findLaggingGroup: async () => (nowMs >= shardsAtMs ? null : 2),
  };
  const reports = [];
  await reportReadiness(member, (state) => reports.push(`${nowMs / 1000} ${state.split(':')[0]}`));
  return reports.filter((report) => report.includes('READY'));
}

test('a member with a leader is ready only when it has caught up, however long that takes', async () => {
  assert.deepEqual(await reportsOf({ coreAtMs: 200_000 }), ['200 READY=1\nSTATUS=serving']);
  assert.deepEqual(await reportsOf({ shardsAtMs: 100_000 }), ['100 READY=1\nSTATUS=serving']);
});

test('a member reports that it has no quorum until it has one', async () => {
  assert.deepEqual(await reportsOf({ leaderAtMs: 9_000 }), [
    '5 READY=1\nSTATUS=no quorum',
    '9 READY=1\nSTATUS=serving',
  ]);
});

test('the systemd status reports a later loss of quorum, but not an ordinary election', async () => {
  assert.deepEqual(await reportsOf({ outageMs: [20_000, 22_000] }), ['0.1 READY=1\nSTATUS=serving']);
  assert.deepEqual(await reportsOf({ outageMs: [20_000, 40_000] }), [
    '0.1 READY=1\nSTATUS=serving',
    '24.1 READY=1\nSTATUS=no quorum',
    '40 READY=1\nSTATUS=serving',
  ]);
});

test('a member that isolated itself because of a stalled disk reports the disk', async () => {
  const reports = await reportsOf({ outageMs: [20_000, 40_000], isDisk: true });
  assert.deepEqual(reports.slice(1), ['20.1 READY=1\nSTATUS=disk stalled', '40 READY=1\nSTATUS=serving']);
});

test('a member that fails is never ready', async () => {
  assert.deepEqual(await reportsOf({ leaderAtMs: 9_000, failsAtMs: 1_000 }), []);
});
