// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { Group } from '../../../test/simulation/group.ts';
import { membershipOf } from '../membership/membership.ts';

const CHOSEN = { toleratedStallMs: 5_000, heartbeatMs: 250 };

for (const [name, options] of Object.entries({
  'the default timing': {},
  'a long election timeout': { timing: CHOSEN },
  'a quiescent group': { timing: CHOSEN, rests: true },
})) {
  const start = (nodes = 'abc', more = {}) => {
    const group = new Group(nodes, { ...options, ...more });
    group.execute(group.lead(), 'first');
    group.run(12_000);
    const leader = group.lead();
    return { group, leader, followers: group.others(leader) };
  };

  describe(`with ${name}, a member that has just died`, () => {
    for (const type of ['remove', 'demote']) {
      test(`a dead member does not count towards the quorum that would remain after "${type}"`, () => {
        const { group, leader, followers } = start();
        const [dead, live] = followers;
        group.sim.crash(dead);
        const startMs = group.sim.nowMs;
        assert.match(String(group.change(leader, { type, node: live })), new RegExp(`start ${dead}, or replace`));
        assert(group.sim.nowMs - startMs < 3_000, 'the refusal comes before the default timeout of a request');
        group.execute(leader, 'second');
      });
    }

    test('a dead member does not delay a removal that leaves a live quorum', () => {
      const { group, leader, followers } = start('abcde');
      group.sim.crash(followers[0]);
      const startMs = group.sim.nowMs;
      assert.equal(group.change(leader, { type: 'remove', node: followers[1] }), null);
      assert(group.sim.nowMs - startMs < 500);
    });

    test('a dead learner is not promoted', () => {
      const { group, leader } = start('ab', { initial: { ...membershipOf(['a']), learners: ['b'] } });
      group.sim.crash('b');
      assert.match(String(group.change(leader, { type: 'promote', node: 'b' })), /b is not responding/);
      group.execute(leader, 'second');
    });

    test('a stopping leader does not transfer leadership to a dead member', () => {
      for (const index of [0, 1]) {
        const { group, leader, followers } = start();
        group.sim.crash(followers[index]);
        group.toReplica(leader, { type: 'abdicate' });
        group.run(100);
        assert.deepEqual(group.leaders(), [followers[1 - index]]);
      }
    });

    test('a leadership transfer to a named dead member is abandoned, even if that member returns', () => {
      const { group, leader, followers } = start();
      const { ballot } = group.replica(leader).leader.term;
      group.sim.crash(followers[0]);
      group.toReplica(leader, { type: 'abdicate', heir: followers[0] });
      group.run(2_000);
      group.sim.restart(followers[0]);
      group.run(2_000);
      assert.deepEqual(group.replica(leader).leader.term?.ballot, ballot);
    });

    test('a stopping leader steps down after a short wait if all followers are dead', () => {
      const { group, leader, followers } = start();
      for (const follower of followers) group.sim.crash(follower);
      group.toReplica(leader, { type: 'abdicate' });
      group.run(1_400);
      assert.deepEqual(group.leaders(), []);
    });
  });
}
