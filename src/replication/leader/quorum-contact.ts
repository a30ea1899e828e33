/**
 * What a leader concludes from late or missing acknowledgements. Only liveness depends on it.
 *
 * Late acknowledgements mean a slow network or slow machines. The leader then asks for a longer lease, which also
 * lengthens its followers' election timeouts.
 *
 * Silence may mean the same, or that the leader can send but not receive, and that its heartbeats block every election.
 * So the leader gives way in two steps:
 *   1. It stops proposing, and marks its heartbeats as `isCutOff`. They no longer restart election timers, so a healthy
 *      majority elects another leader. Members at which the heartbeats arrive late too, as after a stall, ignore the mark.
 *   2. Much later it steps down (Raft's CheckQuorum).
 *
 * A command that takes long to execute silences first the leader and then its followers. From its proposal until the
 * estimated end, the leader takes neither step, and its messages ask the followers to wait as well (`busyMs`). All such
 * commands together explain at most `BUSY_MS_MAX` of one silence: a leader that hears nobody can still propose them.
 */
import type { NodeId } from '../../kernel/address.ts';
import { isAcceptQuorum } from '../membership/membership.ts';
import { LEASE_MS_MAX } from '../options.ts';
import type { Replica } from '../replica.ts';
import type { Term } from './leader.ts';

/** Number of election timeouts after which the leader considers a member down. Followers detect a dead leader sooner. */
const SILENT_TIMEOUTS = 4;
/** Replaces `SILENT_TIMEOUTS` if the operator has chosen the election timeout, which then has its own margin. */
const SILENT_TIMEOUTS_CHOSEN = 2;
/** The lease grows by this factor for each heartbeat at which it had lapsed. */
const LEASE_WIDENING = 1.25;
/** The lease shrinks by this factor with each heartbeat at which it holds. */
const LEASE_NARROWING = 0.99;
/**
 * Maximum time by which long-running commands can delay the failover from a leader that has stopped or is partitioned.
 */
const BUSY_MS_MAX = 4_000;

/** Returns the silence after which a leader with a lease of `leaseMs` considers a member down. */
export function silenceLimitMs(leaseMs: number, { detector, timing }: Replica): number {
  const timeouts = timing.toleratedStallMs === undefined ? SILENT_TIMEOUTS : SILENT_TIMEOUTS_CHOSEN;
  return timeouts * Math.max(detector.timeoutMs, leaseMs);
}

/** One term's record of when the members last responded. */
export class QuorumContact {
  /** Arrival time of each member's latest acknowledgement or large message. */
  readonly heardAtMs: Map<NodeId, number> = new Map();
  /**
   * Start time and number of the heartbeats at which the lease had lapsed, and for which it has not been lengthened
   * yet. Null if there are none.
   */
  lapse: { readonly sinceMs: number; beats: number } | null = null;
  /** Whether the leader has stopped proposing because no quorum responds (step 1 above). */
  isCutOff = false;
  /** Time until which members may be silent because they are executing a long command. */
  busyUntilMs: number = Number.NEGATIVE_INFINITY;
  /** Time since which responses are expected: the election, the last wake-up from quiescence, or the last `onStall`. */
  activeSinceMs: number;

  constructor(nowMs: number) {
    this.activeSinceMs = nowMs;
  }

  /** Records the proposal of a command that may block each member for this long. */
  expectExecution(executionMs: number, nowMs: number, replica: Replica): void {
    const { electionMs } = replica.timing;
    if (executionMs <= electionMs) return;
    const endMs = nowMs + Math.min(executionMs - electionMs, BUSY_MS_MAX);
    const limitMs = this.silentSinceMs(replica) + electionMs + BUSY_MS_MAX;
    this.busyUntilMs = Math.max(this.busyUntilMs, Math.min(endMs, limitMs));
  }

  /**
   * Records that the leader's event loop was blocked. If a quorum responded just before, the leader was probably
   * executing a command, so that time does not count as silence. Stalls of a leader without a quorum are ignored, or
   * they would keep extending its grace period.
   */
  onStall(lastBeatAtMs: number, nowMs: number, replica: Replica): void {
    if (this.hasHeardQuorumSince(lastBeatAtMs, replica)) this.activeSinceMs = nowMs;
  }

  /** Returns the time since which responses have been expected, and no phase-2 quorum has sent any. */
  private silentSinceMs(replica: Replica): number {
    const timesMs = [...this.heardAtMs.values()].filter((atMs) => this.hasHeardQuorumSince(atMs, replica));
    return Math.max(this.activeSinceMs, ...timesMs);
  }

  /** Returns the time that is left of `busyUntilMs`. */
  busyMs(nowMs: number): number {
    return nowMs < this.busyUntilMs ? Math.ceil(this.busyUntilMs - nowMs) : 0;
  }

  /** Returns whether a phase-2 quorum has responded at or after this time. */
  hasHeardQuorumSince(sinceMs: number, { learner }: Replica): boolean {
    const has = (voter: NodeId): boolean => (this.heardAtMs.get(voter) ?? Number.NEGATIVE_INFINITY) >= sinceMs;
    return isAcceptQuorum(learner.membership, { has });
  }

  /**
   * Returns the lease length to request next. A lapsed lease is lengthened only after a quorum responds, which shows
   * that it was slow and not unreachable.
   */
  nextLeaseMs({ leaseMs, pace }: Term, hasLapsed: boolean, nowMs: number, replica: Replica): number {
    let factor = hasLapsed ? 1 : LEASE_NARROWING;
    if (this.lapse !== null && this.hasHeardQuorumSince(this.lapse.sinceMs, replica)) {
      factor = LEASE_WIDENING ** this.lapse.beats;
      this.lapse = null;
    }
    if (hasLapsed) {
      this.lapse ??= { sinceMs: nowMs, beats: 0 };
      this.lapse.beats += 1;
    }
    const leastMs = replica.timing.leaseMs + pace.extraMs;
    return Math.floor(Math.min(LEASE_MS_MAX, leaseMs === 0 ? leastMs : Math.max(leastMs, factor * leaseMs)));
  }
}
