/** Gives a closing instance's vote to its successor. `replication/succession.ts` describes the steps. */
import { everyone, isMember } from '../../../replication/membership.ts';
import { pairsIn, pairsOf } from '../../../replication/succession.ts';
import type { RunningMember } from '../../server/index.ts';

/** The leader completes the handover without this member if it must, so a close waits only this long. */
const HANDOVER_MS_MAX = 5_000;
/** Replaces `HANDOVER_MS_MAX` while the store would lose its quorum without this member. */
const NEEDED_HANDOVER_MS_MAX = 60_000;
/** A handover changes the leader, but a longer time without one means that the quorum is lost. */
const LEADERLESS_MS_MAX = 3_000;
/** With fewer members, the store tolerates no failure. */
const TOLERANT_MEMBERS_MIN = 3;
const POLL_INTERVAL_MS = 50;

/** Waits a limited time until a running successor, if there is one, has replaced this member. */
export async function handOver(member: RunningMember): Promise<void> {
  const { name, core, environment, lifecycle } = member;
  const startedAtMs = environment.now();
  // A leader that has removed itself must lead until the others know of that.
  const isReplaced = (): boolean => !isMember(core.learner.membership, name) && !core.isLeader;
  const runningSuccessors = () =>
    pairsOf(name, core.learner.membership).filter(
      ({ successor }) => member.reachabilityOf(successor) !== 'unreachable',
    );
  const mustGiveUp = (): boolean => {
    const nowMs = environment.now();
    if (lifecycle.failure !== null || lifecycle.isQuarantined || lifecycle.isClosing) return true;
    if (isMember(core.learner.membership, name) && runningSuccessors().length === 0) return true;
    if (!member.hasLeader && nowMs - Math.max(startedAtMs, member.leaderLostAtMs) > LEADERLESS_MS_MAX) return true;
    return nowMs - startedAtMs > (isNeededForQuorum(member) ? NEEDED_HANDOVER_MS_MAX : HANDOVER_MS_MAX);
  };
  let isAsking = false;
  while (!isReplaced() && !mustGiveUp()) {
    const pairs = runningSuccessors();
    const newest = pairs.at(-1);
    if (!isAsking && newest !== undefined && !pairs.some(({ isTakingOver }) => isTakingOver)) {
      isAsking = true;
      // Not awaited, because the membership shows the result, and the reply may never come.
      void member.changeMembers({ type: 'handOver', node: newest.successor }).finally(() => {
        isAsking = false;
      });
    }
    await environment.sleep(POLL_INTERVAL_MS);
  }
}

/** Whether the store is too small to lose a member, or another member is down or leaving too. */
function isNeededForQuorum(member: RunningMember): boolean {
  const { membership } = member.core.learner;
  const established = everyone(membership).filter((node) => !membership.successors?.has(node));
  const leaving = pairsIn(membership).flatMap(({ predecessor, isTakingOver }) => (isTakingOver ? [predecessor] : []));
  const isMissing = (node: string): boolean => leaving.includes(node) || member.reachabilityOf(node) === 'unreachable';
  return (
    established.length < TOLERANT_MEMBERS_MIN || established.some((node) => node !== member.name && isMissing(node))
  );
}
