/** Decides, on the core's leader, when a vote moves to a successor. `replication/membership/succession.ts` describes the steps. */
import type { NodeId } from '../../../kernel/address.ts';
import { isVoter, type Membership, type MembershipChange } from '../../../replication/membership/membership.ts';
import { type Pair, pairsIn, pairsOf } from '../../../replication/membership/succession.ts';

/** Time for which a predecessor must be unreachable before its successor replaces it. */
const PREDECESSOR_SILENCE_MS = 3_000;
/**
 * Time after which an unreachable successor is removed, since its deploy was probably rolled back. It has no vote, so
 * there is no hurry.
 */
const SUCCESSOR_SILENCE_MS = 60_000;

export interface Liveness {
  isAlive(node: NodeId): boolean;
  /** Returns how long a member has been unreachable from the leader, or 0 if it is alive. */
  silentMs(node: NodeId): number;
}

/**
 * Returns the changes that are due, most urgent first. The leader makes the first one that is safe.
 * @param isSharded  if true, the placer completes each handover, because it must first drain the predecessor
 */
export function dueChanges(membership: Membership, liveness: Liveness, isSharded: boolean): MembershipChange[] {
  const { isAlive, silentMs } = liveness;
  const pairs = pairsIn(membership).toReversed();
  const isBeingReplaced = (predecessor: NodeId): boolean =>
    pairsOf(predecessor, membership).some(({ successor, isTakingOver }) => isTakingOver && isAlive(successor));
  const vacant = pairs.filter(
    ({ predecessor }) => silentMs(predecessor) > PREDECESSOR_SILENCE_MS && !isBeingReplaced(predecessor),
  );
  const rolledBack = pairs.filter(
    ({ predecessor, successor }) => silentMs(successor) > SUCCESSOR_SILENCE_MS && isAlive(predecessor),
  );
  return [
    ...(isSharded ? [] : completeHandovers(pairs, membership)),
    ...vacant.map(({ successor }) => ({ type: 'handOver', node: successor }) as const),
    ...rolledBack.map(({ successor }) => ({ type: 'remove', node: successor }) as const),
  ];
}

/**
 * Returns the changes that finish handovers. At most one predecessor-successor pair at a time has both members voting.
 */
function completeHandovers(pairs: readonly Pair[], membership: Membership): MembershipChange[] {
  const promoted = pairs.filter(({ successor }) => isVoter(membership, successor));
  if (promoted.length > 0) return promoted.map(({ predecessor }) => ({ type: 'remove', node: predecessor }));
  return pairs
    .filter(({ isTakingOver }) => isTakingOver)
    .map(({ successor }) => ({ type: 'promote', node: successor }));
}

/**
 * Returns why a deploy must not stop another host yet, or null. The host that was stopped last may still be a voter,
 * and stopping the next would then lose the quorum.
 */
export function checkPairs(membership: Membership, isAlive: (node: NodeId) => boolean): string | null {
  for (const { predecessor, successor, isTakingOver } of pairsIn(membership)) {
    if (isTakingOver) return `${successor} is still taking over from ${predecessor}`;
    if (!isAlive(predecessor)) return `${predecessor} is not responding, and ${successor} has not replaced it yet`;
  }
  const joining = membership.joining.keys().find(isAlive);
  return joining === undefined ? null : `${joining} is still joining`;
}
