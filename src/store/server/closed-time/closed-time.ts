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

/** Storage for the clock record, and access to the machine's clocks, real or simulated. No method throws. */
export interface ClockRecords {
  /** The record of the start immediately before this one, or null. */
  readonly previous: ClockRecord | null;
  /** The latest wall time that earlier starts have written, or null. */
  readonly latestWallMs: number | null;
  /** The machine's boot id. It differs after a reboot, and between machines. */
  readonly boot: string;
  /** Whether the data directory has a record of any peer. */
  readonly hadPeers: boolean;
  /** Returns the time on the clock that the node's processes use. */
  nodeNow(): number;
  /** Returns null while a test fakes the timers. */
  wallNow(): number | null;
  /** Stores `latestWallMs` for all later starts. If the write fails, the previous value remains. */
  writeLatestWall(wallMs: number): void;
  /** Replaces the record, so that it survives a process exit. If the write fails, there is no record. */
  write(record: ClockRecord | null): void;
  /** Syncs the record to disk, so that it is durable before any later write to the log. */
  sync(): void;
  close(): void;
}

const CLOSED = 'closed';
/**
 * Margin added to `originMs`, so that rounding in the two clocks does not trigger updates. Each start undercounts the
 * closed time by this much, which adds up in a program that opens its store for every request.
 */
const JITTER_MS = 4;
/**
 * An `originMs` that is too high only undercounts the closed time, so it is corrected only once it is off by this much.
 */
const EXCESS_MS_MAX = 1_000;
/** The latest wall time is written again once the clock has passed it by this much. */
const LATEST_STEP_MS = 1_000;

export class ClosedTime {
  readonly #records: ClockRecords;
  readonly #resumed: { readonly process: string; readonly resumption: ClockResumption } | null = null;
  /**
   * Whether the clock record is maintained. False after `close`, and for a CLI command on a directory that was not last
   * used by `open()`, such as a server's.
   */
  #isRecording: boolean;
  #record: ClockRecord | null = null;
  /** The latest wall time that any run has seen, to within `LATEST_STEP_MS`. */
  #latestWallMs: number;
  /** The state at the last update. Reads change none of these fields, so they skip the update and its clock reads. */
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
    // Save the record for the next start now, in case this run ends before a leader is elected.
    this.#save({ process, originMs: originMs + JITTER_MS, renewedByMs, boot: isComplete ? records.boot : boot });
  }

  resumptionOf(process: string): ClockResumption | undefined {
    return this.#resumed?.process === process ? this.#resumed.resumption : undefined;
  }

  async settleLeases(context: MemberContext, signal: AbortSignal | undefined): Promise<void> {
    if (this.#resumed !== null) await settleLeases(context, signal);
  }

  /**
   * Updates the clock record. Must be called before each response leaves the member, and after each write to the log.
   * An idle store with leases logs its time every second, and so detects changes to the wall clock.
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

  /** Builds the current clock record. Returns null if the next start must not count any closed time. */
  #describe({ core }: MemberContext, { process, replica, store }: LeaseHolder, boot: string): ClockRecord | null {
    const { term } = replica.leader;
    const { membership } = core.learner;
    if (everyone(membership).length + membership.removed.length > 1 || this.#records.hadPeers) return null;
    // Read this clock first, so that a delay before the wall clock is read can only undercount the closed time.
    const nodeMs = this.#records.nodeNow();
    const wallMs = this.#readWall();
    if (wallMs === null) return null;
    if (term === null) return this.#record;
    const originMs = chooseOrigin(wallMs - (term.reachedMs + nodeMs - term.sinceMs), this.#record?.originMs);
    return { process, originMs, renewedByMs: Math.ceil(Math.max(term.reachedMs, store.leases.renewedMs)), boot };
  }

  /** Returns the wall time, or null if the clock is faked or is behind a time that it has shown before. */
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
    // The clock offset has changed, as after a suspend. Sync, or after a crash the old record would charge that time to
    // newer leases.
    if (old !== null && !hasSameClock) this.#records.sync();
  }
}

function chooseOrigin(measuredMs: number, recordedMs: number | undefined): number {
  const isStillRight = recordedMs !== undefined && measuredMs < recordedMs && recordedMs - measuredMs < EXCESS_MS_MAX;
  return isStillRight ? recordedMs : Math.ceil(measuredMs) + JITTER_MS;
}
