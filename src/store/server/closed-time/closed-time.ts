/**
 * Lets TTLs run while an embedded store with one member is closed. Deadlines are in replicated time, which normally
 * stands still without a leader.
 *   1. A running store keeps a record of how replicated time relates to the wall clock, and of its last lease renewal.
 *      It updates the record before it sends a response that would make the record wrong.
 *   2. The next start, and only that one, moves replicated time forward to where it would be had it never stopped. The
 *      target is a point in time and not a duration, so no time can count twice.
 *   3. A lease with a checkpoint keeps that deadline. Any other counts from the last renewal or log entry.
 *   4. The start waits until each lease is revoked or has a checkpoint (settle-leases.ts).
 *
 * Renewals must not wait for the disk, so their updates are not synced. Their time is therefore believed only after a
 * clean close, or if the machine has not restarted. Otherwise a lease without a checkpoint gets its full TTL again.
 *
 * If a run's clock is behind, the next start would take the correction for closed time. So the store also remembers the
 * latest wall time that any run has seen, and keeps no record while the clock shows an earlier one.
 */
import type { ClockResumption, Term } from '../../../replication/leader/leader.ts';
import { everyone } from '../../../replication/membership/membership.ts';
import type { MemberContext } from '../keyspace/keyspace.ts';
import { findLeaseHolder, type LeaseHolder } from './lease-holder.ts';
import { settleLeases } from './settle-leases.ts';

/** Why a process starts an embedded store. */
export type Occasion = 'open' | 'takeover' | 'command';

export interface ClockRecord {
  /** The process whose replica holds the leases. Each group has its own replicated time. */
  readonly process: string;
  /** An upper bound on the wall clock minus replicated time. */
  readonly originMs: number;
  /** Replicated time after which no lease was renewed. */
  readonly renewedByMs: number;
  /** The machine's `boot`, or `CLOSED` once the store has closed. */
  readonly boot: string;
}

/** The place of the record and the clocks of the machine, real or simulated. No method throws. */
export interface ClockRecords {
  /** The record of the start immediately before this one, or null. */
  readonly previous: ClockRecord | null;
  /** The latest wall time that earlier starts have written, or null. */
  readonly latestWallMs: number | null;
  /** Differs after a restart of the machine, and on another machine. */
  readonly boot: string;
  /** Whether the directory remembers another member. */
  readonly hadPeers: boolean;
  /** The clock of the node's processes. */
  nodeNow(): number;
  /** Returns null while a test fakes the timers. */
  wallNow(): number | null;
  /** Replaces `latestWallMs` for all later starts. After a failure, the earlier time stays. */
  writeLatestWall(wallMs: number): void;
  /** Replaces the record, so that it survives the end of the process. After a failure there is no record. */
  write(record: ClockRecord | null): void;
  /** Makes the record survive a power failure, before any later write to the log does. */
  sync(): void;
  close(): void;
}

const CLOSED = 'closed';
/**
 * Added to `originMs`, so that the rounding of the two clocks causes no updates. Each start counts this much less, which
 * adds up in a program that opens its store for every request.
 */
const JITTER_MS = 4;
/** An `originMs` that is too high only counts too little, and is corrected once it is off by this much. */
const EXCESS_MS_MAX = 1_000;
/** The latest wall time is written again once the clock has passed it by this much. */
const LATEST_STEP_MS = 1_000;

export class ClosedTime {
  readonly #records: ClockRecords;
  readonly #resumed: { readonly process: string; readonly resumption: ClockResumption } | null = null;
  /** False for a command on a directory that `open()` did not use last, such as a server's, and after `close`. */
  #isRecording: boolean;
  #record: ClockRecord | null = null;
  /** The latest wall time that any run has seen, to within `LATEST_STEP_MS`. */
  #latestWallMs: number;
  /** What the last update saw. Reads change none of it, and so cost no reading of a clock. */
  #seen: { readonly term: Term | null; readonly chosen: number; readonly renewedMs: number } | null = null;

  constructor(records: ClockRecords, occasion: Occasion) {
    const { previous } = records;
    this.#records = records;
    this.#isRecording = occasion !== 'command' || previous !== null;
    this.#latestWallMs = records.latestWallMs ?? Number.NEGATIVE_INFINITY;
    if (previous === null) return;
    const { process, originMs, renewedByMs, boot } = previous;
    this.#noteWall(originMs - EXCESS_MS_MAX + renewedByMs); // 0.8 writes no latest time, but its record implies one
    const wallMs = this.#readWall();
    if (wallMs === null) return;
    const isComplete = boot === CLOSED || boot === records.boot;
    const resumption = {
      offsetMs: wallMs - originMs - records.nodeNow(),
      consultedByMs: isComplete ? renewedByMs : Number.POSITIVE_INFINITY,
    };
    if (occasion !== 'takeover') this.#resumed = { process, resumption };
    // Pass the record on at once, in case this start ends before it has a leader.
    this.#save({ process, originMs: originMs + JITTER_MS, renewedByMs, boot: isComplete ? records.boot : boot });
  }

  resumptionOf(process: string): ClockResumption | undefined {
    return this.#resumed?.process === process ? this.#resumed.resumption : undefined;
  }

  async settleLeases(context: MemberContext, signal: AbortSignal | undefined): Promise<void> {
    if (this.#resumed !== null) await settleLeases(context, signal);
  }

  /**
   * Must be called before each response leaves the member, and after each write to the log. An idle store with leases
   * logs its time every second, and so notices that the wall clock was set.
   */
  update(context: MemberContext): void {
    const holder = this.#isRecording ? findLeaseHolder(context) : null;
    if (holder === null) return;
    const { term } = holder.replica.leader;
    const { chosen } = holder.replica.learner;
    const { renewedMs } = holder.store.leases;
    const seen = this.#seen;
    if (seen?.term === term && seen.chosen === chosen && seen.renewedMs === renewedMs) return;
    this.#seen = { term, chosen, renewedMs };
    this.#save(this.#describe(context, holder, this.#records.boot));
  }

  /** The node must handle no event after this call. */
  close(context: MemberContext): void {
    const holder = this.#isRecording ? findLeaseHolder(context) : null;
    if (holder !== null) this.#save(this.#describe(context, holder, CLOSED));
    this.#isRecording = false;
    this.#records.close();
  }

  /** Returns null if the next start must count nothing. */
  #describe({ core }: MemberContext, { process, replica, store }: LeaseHolder, boot: string): ClockRecord | null {
    const { term } = replica.leader;
    const { membership } = core.learner;
    if (everyone(membership).length + membership.removed.length > 1 || this.#records.hadPeers) return null;
    const nodeMs = this.#records.nodeNow(); // read first, so that a delay before the next line counts too little
    const wallMs = this.#readWall();
    if (wallMs === null) return null;
    if (term === null) return this.#record;
    const originMs = chooseOrigin(wallMs - (term.reachedMs + nodeMs - term.sinceMs), this.#record?.originMs);
    return { process, originMs, renewedByMs: Math.ceil(Math.max(term.reachedMs, store.leases.renewedMs)), boot };
  }

  /** Returns the wall clock, or null if it is faked or behind a time that it has shown before. */
  #readWall(): number | null {
    const wallMs = this.#records.wallNow();
    if (wallMs === null || wallMs < this.#latestWallMs) return null;
    this.#noteWall(wallMs);
    return wallMs;
  }

  #noteWall(wallMs: number): void {
    if (wallMs < this.#latestWallMs + LATEST_STEP_MS) return;
    this.#latestWallMs = wallMs;
    this.#records.writeLatestWall(wallMs);
  }

  #save(record: ClockRecord | null): void {
    const old = this.#record;
    const hasSameClock = record?.originMs === old?.originMs && record?.process === old?.process;
    if (hasSameClock && record?.renewedByMs === old?.renewedByMs && record?.boot === old?.boot) return;
    this.#record = record;
    this.#records.write(record);
    // After the machine has slept, for example, the old record would count that time against newer leases.
    if (old !== null && !hasSameClock) this.#records.sync();
  }
}

function chooseOrigin(measuredMs: number, recordedMs: number | undefined): number {
  const isStillRight = recordedMs !== undefined && measuredMs < recordedMs && recordedMs - measuredMs < EXCESS_MS_MAX;
  return isStillRight ? recordedMs : Math.ceil(measuredMs) + JITTER_MS;
}
