import assert from 'node:assert/strict';
import { test } from 'node:test';
import { healthService } from '../../api/health_pb.ts';
import { GrpcRedialer } from './grpc-redialer.ts';

const MEMBERS = [1n, 2n, 3n].map((id) => ({ id, clientUrls: [`http://member-${id}:1`] }));
const OUTCOMES = {
  serving: { type: 'reply', reply: { status: 'serving' } },
  leaderless: { type: 'notExecuted', why: 'etcdserver: no leader' },
  badGateway: { type: 'unknown', why: 'Received HTTP status code 502' },
  silent: { type: 'unknown', why: 'no response within 2000 ms' },
};

function channelTo(state: keyof typeof OUTCOMES | 'refused', { memberId = 1n, clusterId = 1n } = {}) {
  return {
    ...{ receivedBytes: 0, uploadMs: 0 },
    resolved: async () => {},
    connected: async () => state !== 'refused',
    isBackingOff: () => state === 'refused',
    async send({ path }) {
      if (state !== 'silent') this.receivedBytes += 1;
      if (path === healthService.check.path) return OUTCOMES[state];
      return { type: 'reply', reply: { memberId, clusterId, members: MEMBERS } };
    },
  };
}

/**
 * Reports the channel `suspect` ten times a second for `ms`. Returns the times of the redials, and whether the channel
 * was replaced.
 */
async function redial(suspect, candidate, { address = 'balancer:1', ms = 100, reached = [] } = {}) {
  const result = { dials: [], isReplaced: false };
  let nowMs = 0;
  const host = {
    address,
    token: () => '',
    openCandidate() {
      result.dials.push(nowMs);
      redialer.onDial();
      return candidate;
    },
    onCandidateChecked: (_, replaces) => (result.isReplaced ||= replaces === suspect),
  };
  const client = { native: null, leaderlessMembers: new Map(reached.map((id) => [`tunnel-${id}:1`, id])) };
  const redialer = new GrpcRedialer(host, client, { now: () => nowMs, random: () => 1 });
  for (; nowMs < ms; nowMs += 100) await Promise.all([redialer.check(suspect), redialer.check(suspect)]);
  return result;
}

test('a channel is replaced only by a healthier one', async () => {
  for (const [suspect, candidate, dials, isReplaced] of [
    ['serving', 'serving', [], false],
    ['badGateway', 'serving', [], false],
    ['leaderless', 'serving', [0], true],
    ['leaderless', 'leaderless', [0], false],
    ['leaderless', 'badGateway', [0], false],
    ['leaderless', 'refused', [0], false],
    ['silent', 'leaderless', [0], true],
    ['silent', 'silent', [0], false],
    ['refused', 'serving', [0], true],
  ]) {
    const result = await redial(channelTo(suspect), channelTo(candidate));
    assert.deepEqual(result, { dials, isReplaced }, `from ${suspect} to ${candidate}`);
  }
});

test("a channel is not replaced by a connection to another cluster's leader", async () => {
  assert.equal((await redial(channelTo('leaderless'), channelTo('serving', { clusterId: 2n }))).isReplaced, false);
});

test("there is no redial if the address is a member's own, or if all members are connected", async () => {
  for (const options of [{ address: 'member-1:1' }, { reached: [2n, 3n] }])
    assert.deepEqual((await redial(channelTo('leaderless'), channelTo('serving'), options)).dials, []);
});

test('redials back off, with the longest delay after refused connections', async () => {
  const dialsIn = async (state) => (await redial(channelTo(state), channelTo(state), { ms: 20_000 })).dials;
  assert.deepEqual(await dialsIn('leaderless'), [0, 800, 2_000, 3_700, 6_300, 10_100, 15_100]);
  assert.deepEqual(await dialsIn('refused'), [0, 15_000]);
});

test('a channel is kept if its member has recovered, because moving a watch can fail it as compacted', async () => {
  for (const state of ['silent', 'leaderless'] as const) {
    const [suspect, candidate] = [channelTo(state), channelTo('serving')];
    candidate.resolved = async () => void Object.assign(suspect, channelTo('serving'));
    assert.deepEqual(await redial(suspect, candidate), { dials: [0], isReplaced: false }, state);
  }
});

test('the client switches away from a leaderless member even if that member responds slowly', async () => {
  const suspect = channelTo('leaderless');
  const { send } = suspect;
  suspect.send = async (call, waitMs) => (waitMs < 1_000 ? OUTCOMES.silent : send.call(suspect, call));
  assert.equal((await redial(suspect, channelTo('serving'))).isReplaced, true);
});
