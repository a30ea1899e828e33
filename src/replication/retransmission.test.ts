import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Group } from '../../test/simulation/group.ts';
import { replicaWith } from '../../test/simulation/replica-with.ts';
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
