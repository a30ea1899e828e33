import { type Ballot, compareBallots, isSameBallot, NO_BALLOT } from './ballot.ts';
import type { Heartbeat } from './messages.ts';
import { LEASE_MS_MAX, type Timing } from './options.ts';

/** The timeout is so many times the longest recent gap between two heartbeats. */
const GAPS = 3;
/** It never grows beyond so many times `electionMs`. */
const WIDENING_MAX = 16;
/** It falls to about a third in this time, while heartbeats are punctual. */
const NARROWING_MS = 10_000;

/**
 * Says how long a leader may be silent. Nothing but progress rests on it, so it starts short and widens by what it sees:
 * gaps between heartbeats show a slow event loop, here or at the leader; elections that time out show slow disks or links.
 */
export class FailureDetector {
  timeoutMs: number;
  /** The last heartbeat was of this ballot. */
  ballot: Ballot = NO_BALLOT;
  heardAtMs: number = Number.NEGATIVE_INFINITY;
  /** The election of this ballot is over, and widens the timeout no more. */
  failed: Ballot = NO_BALLOT;

  constructor({ electionMs }: Timing) {
    this.timeoutMs = electionMs;
  }

  /** One gap doubles the timeout at most, as it may have been an outage. */
  onHeartbeat(
    { ballot, leaseMs = LEASE_MS_MAX }: Pick<Heartbeat, 'ballot' | 'leaseMs'>,
    isOwn: boolean,
    nowMs: number,
    timing: Timing,
  ): void {
    const gapMs = isSameBallot(ballot, this.ballot) ? nowMs - this.heardAtMs : 0;
    const narrowedMs = this.timeoutMs / (1 + gapMs / NARROWING_MS);
    const widenedMs = isOwn ? 0 : Math.min(GAPS * gapMs, 2 * this.timeoutMs);
    // A leader asks for a longer lease when its round trips are long, and so would those of an election be.
    const leastMs = timing.electionMs + (isOwn ? 0 : Math.max(0, leaseMs - timing.leaseMs));
    this.limit(Math.max(narrowedMs, widenedMs, leastMs), timing);
    this.ballot = ballot;
    this.heardAtMs = nowMs;
  }

  /** A ballot that was promised and has not led needed more time. Pre-votes that nobody answers widen nothing. */
  onTimeout(promised: Ballot, timing: Timing): void {
    if (compareBallots(promised, this.ballot) <= 0 || isSameBallot(promised, this.failed)) return;
    this.failed = promised;
    this.limit(2 * this.timeoutMs, timing);
  }

  private limit(timeoutMs: number, { electionMs }: Timing): void {
    this.timeoutMs = Math.min(timeoutMs, WIDENING_MAX * electionMs);
  }
}
