/**
 * A cluster's id, from which its members' ids are derived, is chosen in the first slot of its log. Reads need not wait
 * for that slot, and a follower can get the result of a write before it has learned the slot. Such responses are held
 * back, so that their headers have the ids.
 */
import { until } from '../../api/calls/retry.ts';
import type { Member } from '../api.ts';

/** Long enough for a first election. */
const WAIT_MS_MAX = 3_000;

/** Waits a bounded time while `isFounding` holds, and at most half of the caller's timeout. */
export async function waitForFounding(
  member: Pick<Member, 'isFounding' | 'environment'>,
  timeoutMs: number = Number.POSITIVE_INFINITY,
): Promise<void> {
  const waitMs = Math.min(WAIT_MS_MAX, timeoutMs / 2);
  await until(member.environment, () => !member.isFounding, { timeoutMs: waitMs });
}
