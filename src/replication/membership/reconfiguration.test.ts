import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Group } from '../../../test/simulation/group.ts';
import { address } from '../../exports/kernel.ts';
import { HandGroup } from '../verification/by-hand.fixture.ts';
import { type MembershipChange, REMOVED_MAX } from './membership.ts';

const JOIN: MembershipChange = { type: 'join', node: 'd', to: { peer: null, client: '' }, replaces: null };

/** Returns a group whose fourth member has caught up, was removed, and is down. */
function groupWithRemovedMember(): { group: Group; leader: string } {
  const group = new Group('abc');
  const leader = group.lead();
  group.execute(leader, 'first');
  group.join('d');
  assert.equal(group.change(leader, { type: 'addLearner', node: 'd' }), null);
  group.run(1_000);
  group.sim.crash('d');
  assert.equal(group.change(leader, { type: 'remove', node: 'd' }), null);
  return { group, leader };
}

test('a member that is removed and joins again at once is promoted only after it has caught up again', () => {
  const { group, leader } = groupWithRemovedMember();
  assert.equal(group.change(leader, JOIN), null);
  group.run(5_000);
  assert.deepEqual(group.replica(leader).learner.membership.voters, ['a', 'b', 'c']);
  group.sim.restart('d');
  group.run(5_000);
  assert.deepEqual(group.replica(leader).learner.membership.voters, ['a', 'b', 'c', 'd']);
});

test('an acknowledgement from before its removal does not get a learner promoted', () => {
  const { group, leader } = groupWithRemovedMember();
  const { leader: role, learner } = group.replica(leader);
  assert(role.term !== null);
  const { ballot, beat } = role.term;
  const sentAtMs = group.sim.clockMs(leader);
  const late = { type: 'heartbeatAck', ballot, beat, sentAtMs, chosen: learner.chosen, isShort: false } as const;
  assert.equal(group.change(leader, { type: 'addLearner', node: 'd' }), null);
  group.sim.deliver(leader, 'replica', late, address('d', 'replica'));
  assert.match(group.change(leader, { type: 'promote', node: 'd' }) ?? 'promoted', /^d .*promote it when/);
});

test('a membership lists only the most recently removed members', () => {
  const group = new Group('abc');
  const leader = group.lead();
  group.execute(leader, 'first');
  // an older version left the list unbounded
  const earlier = Array.from({ length: REMOVED_MAX + 10 }, (_, at) => `old${at}`);
  for (const node of 'abc') {
    const { learner } = group.replica(node);
    learner.membership = { ...learner.membership, removed: earlier };
  }
  group.join('d');
  assert.equal(group.change(leader, { type: 'addLearner', node: 'd' }), null);
  assert.equal(group.change(leader, { type: 'remove', node: 'd' }), null);
  group.run(200);
  for (const node of 'abc')
    assert.deepEqual(group.replica(node).learner.membership.removed, [...earlier.slice(11), 'd']);
});

test('a leader that is demoted to a learner transfers leadership to a voter', () => {
  const group = new Group('abc');
  const leader = group.lead();
  group.execute(leader, 'first');
  assert.equal(group.change(leader, { type: 'demote', node: leader }), null);
  group.run(1_000);
  assert.equal(group.replica(leader).isLeader, false);
  assert.equal(group.others(leader).filter((node) => group.replica(node).isLeader).length, 1);
});

/** Asks the leader `a` to record this port for `b`. */
function askToMove(group: HandGroup, port: number): void {
  const change = { type: 'move', node: 'b', to: { peer: { host: 'b', port }, client: '' } };
  group.give('a', { type: 'changeMembership', client: address('b', 'operator'), id: port, change });
}

function groupAfterMoves(...ports: number[]): HandGroup {
  const group = new HandGroup('abc');
  group.begin('a');
  for (const port of ports) {
    askToMove(group, port);
    group.settle('abc');
    group.heartbeat('a', 'abc');
  }
  return group;
}

test('a member that restarts remembers the last change of an address', () => {
  const group = groupAfterMoves(1, 2);
  for (const node of 'abc') {
    group.crash(node);
    group.boot(node);
    assert.equal(group.replica(node).learner.membership.addresses.get('b')?.peer?.port, 2, node);
  }
});

for (const state of ['proposed', 'recovered']) {
  test(`reverting an address change is not reported as done while that change is only ${state}`, () => {
    const group = groupAfterMoves(1);
    askToMove(group, 2);
    group.settle('a');
    if (state === 'recovered') {
      group.crash('a');
      group.boot('a');
      group.pass(5_000);
      group.suspect('a');
      group.settle('abc', ({ message }) => message.type === 'accept');
      assert(group.replica('a').isLeader);
    }
    askToMove(group, 1);
    const [reply] = group.take(({ message }) => message.type === 'membershipChanged');
    assert(reply?.message.type === 'membershipChanged');
    assert.match(reply.message.refused ?? 'done', /ask again/);
  });
}
