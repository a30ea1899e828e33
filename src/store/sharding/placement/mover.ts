import type { NodeId } from '../../../kernel/address.ts';
import { assert } from '../../../kernel/assert.ts';
import { NO_SLOT, type Slot } from '../../../replication/log.ts';
import { type Membership, without } from '../../../replication/membership/membership.ts';
import { Reconfiguration } from '../../../replication/membership/reconfiguration.ts';
import type { Replica } from '../../../replication/replica.ts';
import type { MovePlan } from './messages.ts';

/**
 * Moves a group to other nodes. The group's leader changes the membership one step at a time until it matches the
 * placer's plan:
 *
 * 1. Record the plan's version in the membership, and add the new nodes as learners.
 * 2. Promote a learner that has caught up.
 * 3. Remove an old voter whenever there are more voters than planned. The leader transfers leadership instead of
 *    removing itself.
 *
 * Invariant: once the membership records a plan's version, no plan with a lower version is followed. A delayed plan
 * therefore cannot bring back a replica that may have been removed.
 *
 * If the leader fails, its successor gets the plan again and continues from the logged membership. `placer.ts`
 * describes the rest of a move.
 */
export class Mover extends Reconfiguration {
  plan: MovePlan | null = null;
  /** Slot since which the membership has not changed. */
  stableFromSlot: Slot = NO_SLOT;
  /** The membership that the leader proposes next, or null. */
  step: Membership | null = null;

  /**
   * Shard groups ignore direct requests to change their membership. Unlike a move plan, such a request carries no shard
   * map version, so it could be stale.
   */
  override onChangeMembership(): void {}

  follow(plan: MovePlan): void {
    if (plan.version > (this.plan?.version ?? 0)) this.plan = plan;
  }

  pursuePlan(replica: Replica): void {
    const { plan } = this;
    const {
      leader,
      learner: { chosen, membership },
    } = replica;
    const { term } = leader;
    this.step = null;
    if (plan === null) return;
    if (isOver(plan, membership)) this.plan = null;
    if (this.plan === null || term === null || term.isWaiting) return;
    if (this.slot !== NO_SLOT || chosen < term.recoveredThrough || membership.cluster === '') return;
    const isReady = (node: NodeId) => this.isReady(node, replica);
    const step = stepTowards(plan, membership, replica.node, isReady);
    if (step === null || 2 * step.voters.filter(isReady).length <= step.voters.length) return;
    // Prefer the oldest voter that remains as transferee: other copies may still saturate the link to a new voter.
    const ready = step.voters.filter((node) => membership.voters.includes(node) && isReady(node));
    const transferee = ready.find((node) => plan.voters.includes(node)) ?? ready.at(-1);
    if (!step.voters.includes(replica.node)) return leader.transferLeadership(replica, transferee);
    this.step = step;
    leader.propose(replica);
  }

  override next(): Membership | null {
    return this.slot === NO_SLOT ? this.step : null;
  }

  private isReady(node: NodeId, replica: Replica): boolean {
    const { leader, learner, limits } = replica;
    const chosen = leader.term?.progress.get(node)?.chosen ?? NO_SLOT;
    return (
      leader.isAlive(node, replica) &&
      chosen >= Math.max(this.stableFromSlot, learner.chosen - 10 * limits.pipelineSlotsMax)
    );
  }
}

function isOver({ version, voters }: MovePlan, { plan = 0, ...now }: Membership): boolean {
  const isReached =
    now.learners.length === 0 &&
    now.voters.length === voters.length &&
    voters.every((node) => now.voters.includes(node));
  return plan > version || (plan === version && isReached);
}

/**
 * Returns the next membership, which differs by at most one voter, or null while no learner is ready. Lagging voters
 * are removed first, and the leader last.
 */
function stepTowards(
  plan: MovePlan,
  membership: Membership,
  leader: NodeId,
  isReady: (node: NodeId) => boolean,
): Membership | null {
  const { voters, learners } = membership;
  if (membership.plan !== plan.version)
    return { ...membership, plan: plan.version, learners: plan.voters.filter((node) => !voters.includes(node)) };
  if (voters.length > plan.voters.length) {
    const rank = (node: NodeId) => (node === leader ? 2 : Number(isReady(node)));
    const [first] = voters.filter((node) => !plan.voters.includes(node)).sort((a, b) => rank(a) - rank(b));
    assert(
      first !== undefined,
      () => `one of the voters ${voters} must be missing from the shorter plan ${plan.voters}`,
    );
    return { ...membership, voters: without(voters, first) };
  }
  const ready = learners.find(isReady);
  return ready === undefined ? null : { ...membership, voters: [...voters, ready], learners: without(learners, ready) };
}
