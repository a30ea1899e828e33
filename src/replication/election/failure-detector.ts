import { type Ballot, compareBallots, isSameBallot, NO_BALLOT } from '../ballot.ts';
import type { Heartbeat } from '../messages.ts';
import { electionTimeoutMs, LEASE_MS_MAX, type Timing } from '../options.ts';

/** The timeout is this multiple of the longest recent gap between heartbeats. */
const GAPS = 3;
/** Maximum timeout, as a multiple of `electionMs`. Only `toleratedStallMs` can raise the timeout further. */
const WIDENING_MAX = 16;
/** Time constant of the timeout's exponential decay while heartbeats arrive on time. */
const NARROWING_MS = 10_000;

/**
 * Adaptive election timeout. Only liveness depends on it, so it starts short and grows on evidence: gaps between
 * heartbeats indicate a slow event loop here or at the leader, and failed elections indicate slow disks or links.
 */
export class FailureDetector {
  timeoutMs: number;
  /** Ballot of the latest heartbeat. */
  ballot: Ballot = NO_BALLOT;
  heardAtMs: number = Number.NEGATIVE_INFINITY;
  /** Latest ballot whose failed election has been counted. Each ballot doubles the timeout only once. */
  failed: Ballot = NO_BALLOT;
  /** Time until which an announced large proposal explains the leader's silence, or null if none is announced. */
  busyUntilMs: number | null = null;
  /**
   * Arrival time minus send time of the latest heartbeat. It includes the clock offset, so only changes in it are
   * meaningful.
   */
  transitMs = 0;
  /** The last gap in this leader's heartbeats that exceeded the timeout, and `transitMs` before it. Otherwise null. */
  gap: { readonly endedAtMs: number; readonly transitBeforeMs: number } | null = null;

  constructor(timing: Timing) {
    this.timeoutMs = electionTimeoutMs(timing);
  }

  /**
   * Adapts the election timeout to the gap since the previous heartbeat. A single gap can at most double the timeout,
   * because the gap may have been an outage instead of slowness.
   */
  onHeartbeat(
    { ballot, leaseMs = LEASE_MS_MAX, busyMs, sentAtMs }: Pick<Heartbeat, 'ballot' | 'leaseMs' | 'busyMs' | 'sentAtMs'>,
    isOwn: boolean,
    nowMs: number,
    timing: Timing,
  ): void {
    const gapMs = isSameBallot(ballot, this.ballot) ? nowMs - this.heardAtMs : 0;
    if (!isSameBallot(ballot, this.ballot)) this.gap = null;
    else if (gapMs > this.timeoutMs) this.gap = { endedAtMs: nowMs, transitBeforeMs: this.transitMs };
    this.transitMs = nowMs - sentAtMs;
    const narrowedMs = this.timeoutMs / (1 + gapMs / NARROWING_MS);
    const widenedMs = isOwn ? 0 : this.widenedMs(gapMs);
    // A leader requests a longer lease when its round trips are slow. An election would be just as slow, so the minimum
    // election timeout grows by as much as the lease has.
    const leastMs = timing.electionMs + (isOwn ? 0 : Math.max(0, leaseMs - timing.leaseMs));
    this.limit(Math.max(narrowedMs, widenedMs, leastMs), timing);
    this.ballot = ballot;
    this.heardAtMs = nowMs;
    this.busyUntilMs = busyMs === undefined || isOwn ? null : nowMs + busyMs;
  }

  /**
   * Treats a large proposal as a heartbeat. If the leader announced the proposal, the preceding gap was not an outage,
   * so it widens the timeout without the usual cap.
   * @param busyMs  how long the leader expects to be blocked executing the proposal
   */
  onLargeProposal(nowMs: number, timing: Timing, busyMs?: number): void {
    const gapMs = nowMs - this.heardAtMs;
    const widenedMs = this.busyMs(nowMs) > 0 ? GAPS * gapMs : this.widenedMs(gapMs);
    this.limit(Math.max(this.timeoutMs, widenedMs), timing);
    this.heardAtMs = nowMs;
    this.busyUntilMs = busyMs === undefined ? null : nowMs + busyMs;
  }

  /** Returns how much longer the leader may stay silent because it announced a large proposal. */
  busyMs(nowMs: number): number {
    return Math.max(0, (this.busyUntilMs ?? nowMs) - nowMs);
  }

  /**
   * Returns whether heartbeats recently began to arrive late, and still do. Such a network delay would explain why the
   * leader receives no acknowledgements.
   */
  isDelayed({ sentAtMs }: Heartbeat, nowMs: number, { electionMs }: Timing): boolean {
    const { gap } = this;
    if (gap === null || nowMs - gap.endedAtMs > WIDENING_MAX * electionMs) return false;
    return nowMs - sentAtMs > gap.transitBeforeMs + electionMs / 2;
  }

  private widenedMs(gapMs: number): number {
    return Math.min(GAPS * gapMs, 2 * this.timeoutMs);
  }

  /**
   * Doubles the election timeout if this replica promised a ballot whose candidate did not become leader in time. A
   * pre-vote that got no quorum does not double it.
   */
  onTimeout(promised: Ballot, timing: Timing): void {
    if (compareBallots(promised, this.ballot) <= 0 || isSameBallot(promised, this.failed)) return;
    this.failed = promised;
    this.limit(2 * this.timeoutMs, timing);
  }

  private limit(timeoutMs: number, { electionMs, toleratedStallMs = 0 }: Timing): void {
    this.timeoutMs = Math.max(toleratedStallMs, Math.min(timeoutMs, WIDENING_MAX * electionMs));
  }
}
