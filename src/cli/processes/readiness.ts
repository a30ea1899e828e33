import { backgroundDelay } from '../../store/server/environment.ts';
import type { RunningMember } from '../../store/server/member/member.ts';
import { checkCaughtUp } from '../../store/server/services/http/probes.ts';

const QUORUM_TIMEOUT_MS = 5_000;
const POLL_INTERVAL_MS = 100;
const SERVING_POLL_INTERVAL_MS = 1_000;

const SERVING = 'READY=1\nSTATUS=serving';
const CATCHING_UP = 'STATUS=catching up';
const NO_QUORUM = 'READY=1\nSTATUS=no quorum: waiting for';
const DISK_STALLED = 'READY=1\nSTATUS=disk stalled: this member has cut itself off until its disk has caught up';
const QUARANTINED = "READY=1\nSTATUS=quarantined: this member's data differs from that of the others";

/**
 * Reports a listening member's state in systemd's format, until the member stops. A member without a quorum counts as
 * ready too, or the members of a stopped cluster could not be started one after another.
 */
export async function reportReadiness(member: RunningMember, notify: (state: string) => void): Promise<void> {
  const { environment, lifecycle } = member;
  const listeningAtMs = environment.now();
  const stateAfter = async (previous: string): Promise<string> => {
    if (lifecycle.isQuarantined) return QUARANTINED;
    if (member.node.isCutOff) return DISK_STALLED;
    const leaderlessMs = environment.now() - Math.max(listeningAtMs, member.leaderLostAtMs);
    if (!member.hasLeader && leaderlessMs >= QUORUM_TIMEOUT_MS)
      return `${NO_QUORUM} ${member.awaitedMembers().join(', ') || 'a majority of the members'}`;
    if (previous === SERVING) return SERVING;
    return member.hasLeader && (await checkCaughtUp(member)) === null ? SERVING : CATCHING_UP;
  };
  let reported = '';
  while (true) {
    const state = await stateAfter(reported);
    if (lifecycle.isClosing || lifecycle.failure !== null) return;
    if (state !== reported) notify(state);
    reported = state;
    await backgroundDelay(environment, state === SERVING ? SERVING_POLL_INTERVAL_MS : POLL_INTERVAL_MS);
  }
}
