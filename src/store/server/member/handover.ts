/** Gives a closing instance's vote to its successor. `replication/succession.ts` describes the steps. */
import { everyone, isMember, type MembershipChange } from '../../../replication/membership.ts';
import { leavingPredecessors, type Pair, pairsIn } from '../../../replication/succession.ts';
import type { RunningMember } from './member.ts';

/** The leader completes the handover without this member if it must, so a close waits only this long. */
const HANDOVER_MS_MAX = 5_000;
/** Replaces `HANDOVER_MS_MAX` while the store would lose a quorum without this member. */
const NEEDED_HANDOVER_MS_MAX = 60_000;
/** A handover changes the leader, but a longer time without one means that the quorum is lost. */
const LEADERLESS_MS_MAX = 3_000;
/** A group with fewer replicas tolerates no failure. */
const TOLERANT_REPLICAS_MIN = 3;
const POLL_INTERVAL_MS = 50;

/**
 * Waits a limited time until a running successor, if there is one, has replaced this member, and until the handovers of
 * other members no longer need its vote. Returns false if it gives up although a quorum may need this member.
 */
export async function handOver(member: RunningMember): Promise<boolean> {
  const { environment, lifecycle } = member;
  const startedAtMs = environment.now();
  let isAsking = false;
  let hasPassedBarrier = false;
  while (!lifecycle.isStopped && !hasPassedBarrier && !mayLeave(member)) {
    if (isOverdue(member, startedAtMs)) return !isNeededForQuorum(member);
    const request = isAsking ? null : nextRequest(member);
    if (request !== null) {
      isAsking = true;
      // Not awaited, because the reply may never come.
      void member.changeMembers(request).then((refused) => {
        isAsking = false;
        hasPassedBarrier = request.type === 'barrier' && refused === null;
      });
    }
    await environment.sleep(POLL_INTERVAL_MS);
  }
  return true;
}

function mayLeave(member: RunningMember): boolean {
  const { name, core } = member;
  const { membership } = core.learner;
  // A leader that has removed itself must lead until the others know of that.
  if (!isMember(membership, name)) return !core.isLeader;
  return membership.successors?.get(name)?.isTakingOver === false || runningPairs(member).length === 0;
}

/** A member without a successor only checks that no other pair's predecessor has just died. */
function nextRequest(member: RunningMember): MembershipChange | null {
  const own = runningPairs(member).filter(({ predecessor }) => predecessor === member.name);
  const newest = own.at(-1);
  if (newest === undefined) return { type: 'barrier', node: member.name };
  return own.some(({ isTakingOver }) => isTakingOver) ? null : { type: 'handOver', node: newest.successor };
}

function isOverdue(member: RunningMember, startedAtMs: number): boolean {
  const nowMs = member.environment.now();
  if (!member.hasLeader && nowMs - Math.max(startedAtMs, member.leaderLostAtMs) > LEADERLESS_MS_MAX) return true;
  return nowMs - startedAtMs > (isNeededForQuorum(member) ? NEEDED_HANDOVER_MS_MAX : HANDOVER_MS_MAX);
}

/** Whether a group of this member is too small to lose a replica, or another member is down or leaving too. */
function isNeededForQuorum(member: RunningMember): boolean {
  const { name, core } = member;
  const { membership } = core.learner;
  const established = everyone(membership).filter((node) => !membership.successors?.has(node));
  const groups = Array.from(core.machine.state.map.groups.values(), ({ replicas, move }) => move?.from ?? replicas);
  if ([established, ...groups].some((nodes) => nodes.includes(name) && nodes.length < TOLERANT_REPLICAS_MIN))
    return true;
  const leaving = leavingPredecessors(membership);
  return established.some((node) => node !== name && (leaving.includes(node) || isDown(node, member)));
}

/** Returns the pairs whose successor could take over. */
function runningPairs(member: RunningMember): Pair[] {
  return pairsIn(member.core.learner.membership).filter(({ successor }) => !isDown(successor, member));
}

function isDown(node: string, member: RunningMember): boolean {
  return node !== member.name && member.reachabilityOf(node) === 'unreachable';
}
