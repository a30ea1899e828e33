/**
 * A member that is added as a voter first catches up as a learner, and is then promoted automatically. In etcd it votes
 * from the start, and scripts rely on that, so `coterie etcd` hides this step from etcd's clients.
 */
import type { MemberDescription, MemberStatus } from '../../api/member-status.ts';
import type { Member } from '../api.ts';

const PROMOTION_WAIT_MS_MAX = 3_000;
const POLL_INTERVAL_MS = 50;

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
 * need their vote, such as the removal of the member that they succeed.
 */
export async function waitForPromotions(member: Member): Promise<void> {
  const isPending = ({ isJoining, reachability }: MemberDescription): boolean =>
    isJoining === true && reachability === 'reachable';
  for (let waitedMs = 0; waitedMs < PROMOTION_WAIT_MS_MAX; waitedMs += POLL_INTERVAL_MS) {
    if (!member.status().members.some(isPending)) return;
    await member.environment.sleep(POLL_INTERVAL_MS);
  }
}
