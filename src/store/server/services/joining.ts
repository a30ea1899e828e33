/**
 * A member that is added as a voter first catches up as a learner, and is then promoted automatically. In etcd it votes
 * from the start, and scripts rely on that, so `coterie etcd` hides this step from etcd's clients.
 */
import { until } from '../../api/calls/retry.ts';
import type { MemberDescription, MemberStatus } from '../../api/member-status.ts';
import type { Member } from '../api.ts';

/** Three seconds in all. */
const PROMOTION_POLLING = { intervalMs: 50, attemptsMax: 60 };

/** Returns whether the member that reports this status runs as `coterie etcd`. */
export function runsAsEtcd({ name, members }: MemberStatus): boolean {
  return members.some((listed) => listed.name === name && listed.advertised !== undefined);
}

/** Returns whether etcd's clients see a learner. The learners of a sharded store's core are full members of the store. */
export function appearsAsLearner({ learner, isJoining }: MemberDescription, status: MemberStatus): boolean {
  return learner && !((isJoining === true || status.groups !== undefined) && runsAsEtcd(status));
}

/**
 * Waits a bounded time for the promotion of the joining members that are running. Call it before a request that may
 * need their votes, such as the removal of a member that they replace.
 */
export async function waitForPromotions(member: Member): Promise<void> {
  const isPending = ({ isJoining, reachability }: MemberDescription): boolean =>
    isJoining === true && reachability === 'reachable';
  await until(member.environment, () => !member.status().members.some(isPending), PROMOTION_POLLING);
}
