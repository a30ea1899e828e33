/**
 * Decides whether a member may stop during a deploy. `close` checks its own member, and a successor's `open` checks its
 * predecessor.
 *
 * - Every predecessor that has a successor counts as leaving, because a deploy may be closing all of them together.
 * - An unresponsive member may block a stop, and never permits one while a quorum needs the stopping member: an
 *   unresponsive successor may have been rolled back, or may only be slow.
 * - Without predecessor-successor pairs no deploy is in progress, and every member may stop, so that a whole store can
 *   shut down.
 */
import type { NodeId } from '../../../kernel/address.ts';
import { isMember, type Membership, type MembershipChange } from '../../../replication/membership/membership.ts';
import { type Pair, pairsIn } from '../../../replication/membership/succession.ts';
import type { Reachability } from '../../api/member-status.ts';
import { checkPairs } from '../../sharding/core/successors.ts';
import type { Placement } from '../../sharding/map.ts';
import type { RunningMember } from '../member/member.ts';

/** The cluster as one member sees it. */
export interface MembershipView {
  readonly membership: Membership;
  /** The groups besides the core. Empty unless the store is sharded. */
  readonly groups: readonly Pick<Placement, 'replicas' | 'move'>[];
  readonly leader: NodeId | null;
  readonly reachabilityOf: (node: NodeId) => Reachability;
  /** The members whose disks are stalled. They respond, but cannot vote. */
  readonly stalled: readonly NodeId[];
}

export type StopDecision =
  | { readonly type: 'stop' }
  | {
      readonly type: 'wait';
      /** Whether some group would lack a quorum without this member and the others that are leaving or unresponsive. */
      readonly isNeeded: boolean;
      /** Describes a handover or join that is due or in progress. Null if there is none. */
      readonly unfinished: string | null;
      /**
       * The membership change that the member must request from the leader, or null. If a barrier succeeds, the member
       * may stop.
       */
      readonly request: MembershipChange | null;
    };

const STOP: StopDecision = { type: 'stop' };

export function mayStop(node: NodeId, view: MembershipView): StopDecision {
  const { membership, leader, reachabilityOf } = view;
  // A leader that has removed itself must keep leading until the other members have learned of the removal.
  if (!isMember(membership, node))
    return leader === node ? { type: 'wait', isNeeded: true, unfinished: null, request: null } : STOP;
  const pairs = pairsIn(membership);
  if (pairs.length === 0) return STOP;

  const mayBeRunning = (other: NodeId): boolean => reachabilityOf(other) !== 'unreachable';
  const running = pairs.filter(({ successor }) => mayBeRunning(successor));
  const isNeeded = isNeededForQuorum(node, view);
  const isRollback = membership.successors?.get(node)?.isTakingOver === false;
  if (running.length === 0 && !isNeeded) return STOP;
  if (isRollback && !isNeeded) return STOP;

  const unfinished = checkPairs(membership, mayBeRunning);
  return { type: 'wait', isNeeded, unfinished, request: nextRequest(node, isNeeded ? pairs : running, running) };
}

/**
 * Returns the change to request before stopping. A predecessor hands its vote to its newest running successor. Any
 * other member requests a barrier, by which the leader confirms that no predecessor has just died.
 */
function nextRequest(node: NodeId, awaited: readonly Pair[], running: readonly Pair[]): MembershipChange | null {
  const isOwn = ({ predecessor }: Pair): boolean => predecessor === node;
  if (!awaited.some(isOwn)) return { type: 'barrier', node };
  const candidates = running.filter(isOwn);
  const newest = candidates.at(-1);
  if (newest === undefined || candidates.some(({ isTakingOver }) => isTakingOver)) return null;
  return { type: 'handOver', node: newest.successor };
}

function isNeededForQuorum(node: NodeId, { membership, groups, reachabilityOf, stalled }: MembershipView): boolean {
  const leaving = new Set([node, ...pairsIn(membership).map(({ predecessor }) => predecessor)]);
  const isAbsent = (replica: NodeId): boolean =>
    leaving.has(replica) || stalled.includes(replica) || reachabilityOf(replica) !== 'reachable';
  const core = { replicas: membership.voters, move: null };
  return [core, ...groups].some(({ replicas, move }) => {
    // During a move, the voters may be any mixture of the old and the new ones.
    const votersMin = move === null ? replicas.length : Math.min(move.from.length, move.to.length);
    return replicas.includes(node) && 2 * replicas.filter(isAbsent).length >= votersMin;
  });
}

export function viewFrom(member: RunningMember): MembershipView {
  const { learner, machine, election } = member.core;
  return {
    membership: learner.membership,
    groups: [...machine.state.map.groups.values()],
    leader: election.leader,
    reachabilityOf: (node) => (node === member.name ? 'reachable' : member.reachabilityOf(node)),
    stalled: (member.status().stalledDisks ?? []).map((disk) => disk.member),
  };
}
