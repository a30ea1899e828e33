/** Gives a closing instance's vote to its successor. `replication/membership/succession.ts` describes the steps. */
import type { RunningMember } from '../member/member.ts';
import { mayStop, viewFrom } from './may-stop.ts';

/** Maximum wait for the handover when closing. If necessary, the leader completes the handover without this member. */
const HANDOVER_MS_MAX = 5_000;
/** Replaces `HANDOVER_MS_MAX` while the store would lose a quorum without this member. */
const NEEDED_HANDOVER_MS_MAX = 60_000;
const POLL_INTERVAL_MS = 50;

/** Waits a limited time until this member may stop. Returns false if it gives up although a quorum may need the member. */
export async function handOver(member: RunningMember): Promise<boolean> {
  const { environment, lifecycle } = member;
  const startedAtMs = environment.now();
  let isAsking = false;
  let hasPassedBarrier = false;
  while (!lifecycle.isStopped && !hasPassedBarrier) {
    const decision = mayStop(member.name, viewFrom(member));
    if (decision.type === 'stop') break;
    const { isNeeded, request } = decision;
    if (environment.now() - startedAtMs >= (isNeeded ? NEEDED_HANDOVER_MS_MAX : HANDOVER_MS_MAX)) return !isNeeded;
    if (request !== null && !isAsking) {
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
