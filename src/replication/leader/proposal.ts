/** A leader's proposals, and when it resends them. */
import type { NodeId } from '../../kernel/address.ts';
import { isLarge, type RetryTimeout, type Transmission } from '../flow-control/retry-timeout.ts';
import { type Slot, sizeOf } from '../log.ts';
import type { Value } from '../messages.ts';
import type { Term } from './leader.ts';

/** A member that has missed all heartbeats for this long is considered to have been partitioned. */
const OUTAGE_MS_MIN = 1_000;

/** A value that is proposed but not yet chosen. */
export interface Proposal extends Transmission {
  readonly value: Value;
  readonly votes: Set<NodeId>;
  /** Time of the latest vote for an earlier slot, or of the proposal. Votes come in slot order. */
  waitingSinceMs: number;
  /** Number of times that the proposal was sent. */
  copies: number;
  /**
   * Members that missed the heartbeats sent around this proposal's latest transmission, and so probably missed it too.
   */
  lostBy: NodeId[];
  /** The proposal's sequence number in the window of `proposal-window.ts`, or null if it is not counted there. */
  flight: number | null;
}

interface Resend {
  readonly slot: Slot;
  readonly proposal: Proposal;
  readonly to: readonly NodeId[];
}

export function createProposal(value: Value, timeout: RetryTimeout, nowMs: number): Proposal {
  const bytes = sizeOf(value);
  return {
    value,
    votes: new Set(),
    bytes,
    sentAtMs: nowMs,
    waitingSinceMs: nowMs,
    copies: 1,
    lostBy: [],
    flight: null,
    isResent: false,
    doublings: timeout.inheritedDoublings(bytes),
  };
}

/**
 * Returns the overdue proposals with the voters that have not voted, and records them as resent.
 *
 * If such a voter has acknowledged a later heartbeat, its link is not congested and the proposal or the vote was probably
 * lost. Backing off would then only stall the log. A heartbeat can overtake large proposals, so those count as lost only
 * if the heartbeats around them were.
 */
export function takeResends(term: Term, voters: readonly NodeId[], nowMs: number): Resend[] {
  const { proposals, proposedBytes, progress, timeout } = term;
  const resends: Resend[] = [];
  let aheadBytes = 0;
  for (const [slot, proposal] of proposals) {
    aheadBytes = Math.max(aheadBytes, proposal.bytes);
    const sinceMs = Math.max(proposal.sentAtMs, proposal.waitingSinceMs);
    if (nowMs - sinceMs < timeout.retryMs) continue;
    const silent = voters.filter((voter) => !proposal.votes.has(voter));
    const isOvertaken = silent.some((voter) => (progress.get(voter)?.sentAtMs ?? Number.NEGATIVE_INFINITY) > sinceMs);
    const seemsLost = isLarge(proposedBytes) ? silent.some((voter) => proposal.lostBy.includes(voter)) : isOvertaken;
    if (!seemsLost && !timeout.isOverdue({ ...proposal, sentAtMs: sinceMs }, nowMs, aheadBytes, isOvertaken)) continue;
    timeout.onTimeout(proposal);
    timeout.onSent(proposal, true, nowMs);
    proposal.copies += 1;
    proposal.lostBy = [];
    resends.push({ slot, proposal, to: silent });
  }
  return resends;
}

/**
 * Records that a member missed the heartbeats sent between two times. Proposals sent in that period are presumed lost
 * too.
 */
export function noteLostHeartbeats(member: NodeId, fromMs: number, toMs: number, { proposals, timeout }: Term): void {
  // After an outage, reset the backoff. It would otherwise stall the log for about as long as the outage lasted.
  if (toMs - fromMs > OUTAGE_MS_MIN) timeout.resetBackoff(proposals.values());
  for (const proposal of proposals.values())
    if (fromMs < proposal.sentAtMs && proposal.sentAtMs < toMs) proposal.lostBy.push(member);
}
