import assert from 'node:assert/strict';
import { test } from 'node:test';
import { replicaWith } from '../../../test/simulation/replica-with.ts';
import { explore, type Input, processModel } from '../../exports/check.ts';
import { address, print } from '../../exports/kernel.ts';
import { Acceptor } from '../acceptor.ts';
import { NO_BALLOT } from '../ballot.ts';
import { type MembershipChange, membershipOf } from '../membership/membership.ts';
import { Reconfiguration } from '../membership/reconfiguration.ts';
import { Replica } from '../replica.ts';
import { journalNode, Synod, TimelessLeader, to } from '../verification/synod.fixture.ts';

// Checks the exception to failover rule 4 with real replicas whose clocks are frozen, so no lease expires and no wait
// for a lease ends. `a` may crash twice, because only its second start finds a promise of its own after `b` has led.

/**
 * A leader that sends one heartbeat when it is elected, and one after each membership change. It never transfers
 * leadership.
 */
class LeasingLeader extends TimelessLeader {
  override onHeartbeatTimer(replica: Replica): void {
    this.term.leaseMs = 1;
    this.sendHeartbeat(replica.learner.membership.voters, replica);
  }

  override transferLeadership(): void {}
}

class TrustingReconfiguration extends Reconfiguration {
  protected override checkLiveness(): null {
    return null;
  }
}

const ask = (node: string, change: MembershipChange): Input =>
  to(node, { type: 'changeMembership', client: address('client'), id: 1, change });

const holders = (world): Replica[] => world.all(Replica).flatMap(([, each]) => (each.holdsLease(0) ? [each] : []));

const SHRINKING = {
  voters: ['a', 'b'],
  inputs: [to('b', { type: 'takeOver', released: NO_BALLOT }), ask('b', { type: 'remove', node: 'b' })],
  goals: { removedLeaderHasLease: (world) => holders(world).some(({ node, isAlone }) => node === 'b' && isAlone) },
};
const GROWING = {
  voters: ['a'],
  inputs: [ask('a', { type: 'addLearner', node: 'b' })],
  goals: { skipsWait: (world) => holders(world).some(({ leader }) => leader.term.ballot.round > 1) },
};

function check({ voters, inputs, goals }, acceptor: typeof Acceptor = Acceptor) {
  const replica = replicaWith({ acceptor, leader: LeasingLeader, reconfiguration: TrustingReconfiguration }, Synod);
  const define = journalNode(replica, { ...membershipOf(voters), cluster: '1' });
  const model = processModel({
    nodes: new Map(['a', 'b'].map((node) => [node, define])),
    inputs,
    inputOrder: 'listed',
    network: 'fifo',
    budgets: { crashes: 2 },
    crashing: ['a'],
    invariants: { oneLeaseholder: (world) => (holders(world).length > 1 ? 'both hold the lease' : null) },
    goals,
  });
  return explore(model, { limits: { states: 300_000 } });
}

for (const [name, scenario] of Object.entries({ 'shrinks to': SHRINKING, 'grows from': GROWING })) {
  test(`a group that ${name} one member never has two leaseholders, whenever that member restarts`, (t) => {
    const { verdict, states, violations } = check(scenario);
    t.diagnostic(`${states} states`);
    assert.equal(verdict, 'holds', print(violations[0]));
  });
}

test('the checker finds two leaseholders if every sole voter skips its wait', () => {
  class Forgetful extends Acceptor {
    protected override mayHaveHadPeers(replica: Replica): boolean {
      return !replica.isAlone;
    }
  }
  assert.equal(check(SHRINKING, Forgetful).violations[0]?.type, 'invariant');
});
