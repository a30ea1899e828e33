import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Group } from '../../../test/simulation/group.ts';
import { replicaWith } from '../../../test/simulation/replica-with.ts';
import { HandGroup, run } from '../verification/by-hand.fixture.ts';
import { Leader } from './leader.ts';

/** Returns how often the leader sends one command in 5 s, while heartbeats are acknowledged but every vote is lost. */
function countCopies(body: string): number {
  let isLosing = false;
  class Losing extends Leader {
    override onAccepted(...vote: Parameters<Leader['onAccepted']>): void {
      if (!isLosing) super.onAccepted(...vote);
    }
  }
  const group = new Group('abc', { replica: replicaWith({ leader: Losing }) });
  const leader = group.lead();
  group.execute(leader, 'first');
  isLosing = true;
  group.command(leader, body);
  group.run(5_000);
  const [proposal] = group.replica(leader).leader.term.proposals.values();
  return proposal.copies;
}

test('a small proposal is resent without backoff to a voter that acknowledges later heartbeats', () => {
  assert.ok(countCopies('small') >= 15);
});

test('a large proposal is resent with backoff, because the link or the disk may just be slow', () => {
  assert.equal(countCopies('x'.repeat(100_000)), 5);
});

test('a late duplicate of an executed command is answered, and is not logged again', () => {
  const group = new HandGroup('abc');
  group.begin('a');
  group.give('a', run(1, 'once'));
  group.settle('abc');
  const { last } = group.replica('a').acceptor.log;
  group.give('a', run(1, 'once'));
  assert.equal(group.take(({ message }) => message.type === 'reply').length, 1);
  group.settle('abc');
  assert.equal(group.replica('a').acceptor.log.last, last);
});

test('a new leader does not log a retry of a large command that it has recovered', () => {
  const group = new HandGroup('abc');
  const command = run(1, 'x'.repeat(100_000));
  const isVote = ({ message }) => message.type === 'accepted';
  group.begin('a');
  group.give('a', command);
  group.settle('ab', isVote);
  const { last } = group.replica('b').acceptor.log;
  group.pass(5_000);
  group.suspect('c');
  group.settle('bc', isVote);
  group.give('c', command);
  group.settle('bc', isVote);
  group.settle('bc');
  assert.equal(group.replica('c').learner.chosen, last);
  assert.equal(group.replica('c').leader.term.queueBytes, 0);
});

test('a candidate requests a large phase 1 reply again only after a later, small reply shows that it was lost', () => {
  const group = new HandGroup('abc');
  const isPage = ({ message }) => message.type === 'promised' && message.votes.length > 0;
  const isPromise = ({ message }) => message.type === 'promised';
  group.begin('a');
  group.give('a', run(1, 'x'.repeat(1e6)));
  group.settle('ab', ({ message }) => message.type === 'accepted');
  group.pass(5_000);
  group.suspect('c');
  group.settle('bc', isPage);
  for (let retry = 0; retry < 4; retry += 1) {
    group.pass(250);
    group.fire('c', 'retry');
    group.settle('bc', isPromise);
  }
  assert.equal(group.take(isPage).length, 1);
  group.settle('bc', isPage);
  assert.equal(group.network.filter(isPage).length, 1);
  group.settle('bc');
  assert.ok(group.replica('c').isLeader);
});
