/**
 * The deadlines of keys with a TTL; `api/deadline.ts` has the layout of their ids. A deadline needs no row and no timer,
 * because the index from leases to their keys is already in the order of the deadlines.
 *
 *   1. The leader logs `enableDeadlines` once the store has format 12, and no lease has a reserved id. Until then, no id
 *      is special.
 *   2. A put that asks for a TTL gets a deadline, counted from the replicated time of its slot.
 *   3. When the earliest deadline has passed, the leader logs `expireKeys`, which deletes one batch of keys. The time of
 *      that command's own slot decides which keys are due, so a repeated or late command does no harm.
 *
 * The replicated clock must not jump past a deadline: see `StateMachine.needsSteadyClock`.
 */
import type { Storage, View } from '../../../kernel/storage/storage.ts';
import { DEADLINE_IDS, deadlineIdAfter, deadlineOf, type LeaseIdRange, requestedTtlMs } from '../../api/deadline.ts';
import { NO_BYTES } from '../../api/wire.ts';
import type { Versions } from '../mvcc/versions.ts';

/**
 * Key of the row that marks deadlines as enabled. Backups do not copy it, because a restored store may have a lower
 * format.
 */
const ENABLED_ROW = 'gdeadlines';
/** Key of a row that exists once any key has had a deadline. Backups copy it, and it implies `ENABLED_ROW`. */
export const DEADLINES_USED_ROW = 'mdeadlines';

/** Number of `expireKeys` commands in a slot while no keys are being written. */
const BATCHES_MIN = 2;
/** Keys to expire for each new deadline. It is above 1, so that expiry catches up under any write load. */
const EXPIRIES_PER_PUT = 2;

/** Returns whether the reserved ids in a store's rows are deadlines, and not leases. */
export function hasUsedDeadlines(storage: View): boolean {
  return storage.get(DEADLINES_USED_ROW) !== undefined;
}

export class Deadlines {
  isEnabled = false;
  /** Whether puts get no new deadlines, because the keys are moving to shards. The core sets it after each reload. */
  isClosed = false;
  /** Whether any key has had a deadline. */
  isUsed = false;
  /**
   * Lower bound on the deadline ids of all keys, or null if no key has a deadline. Replicas may differ in how tight it
   * is.
   */
  private earliest: bigint | null = null;
  /** Number of `expireKeys` commands that this leader has proposed, and not yet begun to execute. */
  private pendingBatches = 0;
  /** Number of deadlines assigned to puts since this leader last checked for expired keys. */
  private recentPuts = 0;

  get takesTtls(): boolean {
    return this.isEnabled && !this.isClosed;
  }

  /** Lower bound on the deadlines of all keys, or `Infinity` if no key has a deadline. */
  get earliestMs(): number {
    return (this.earliest === null ? null : deadlineOf(this.earliest)) ?? Number.POSITIVE_INFINITY;
  }

  enable(storage: Storage): void {
    this.isEnabled = true;
    storage.set(ENABLED_ROW, NO_BYTES);
  }

  reload(storage: View): void {
    this.isUsed = hasUsedDeadlines(storage);
    this.isEnabled = this.isUsed || storage.get(ENABLED_ROW) !== undefined;
    this.earliest = this.isUsed ? DEADLINE_IDS.from : null;
  }

  /** Returns whether `id` is a live deadline: it is in the future, or its expired keys have not been deleted yet. */
  isLive(id: bigint, timeMs: number, versions: Versions): boolean {
    const deadlineMs = this.isEnabled ? deadlineOf(id) : null;
    if (deadlineMs === null) return false;
    return deadlineMs > timeMs || versions.lastLeaseWithin({ from: id, to: id + 1n }, 1) !== null;
  }

  /**
   * Returns the lease id to store for a put: a new deadline id if `id` encodes a requested TTL, and otherwise `id`
   * itself.
   */
  resolve(id: bigint, timeMs: number, revision: number): bigint {
    const ttlMs = this.takesTtls ? requestedTtlMs(id) : null;
    return ttlMs === null ? id : deadlineIdAfter(timeMs + ttlMs, revision);
  }

  /** Records that a key was written with the lease `id`. */
  onPut(id: bigint, storage: Storage): void {
    if (!this.isEnabled || deadlineOf(id) === null) return;
    if (!this.isUsed) storage.set(DEADLINES_USED_ROW, NO_BYTES);
    this.isUsed = true;
    this.recentPuts += 1;
    if (this.earliest === null || id < this.earliest) this.earliest = id;
  }

  /** Raises `earliestMs` to the first deadline that still has a key. */
  findEarliest(versions: Versions): void {
    if (this.earliest !== null)
      this.earliest = versions.lastLeaseWithin({ from: this.earliest, to: DEADLINE_IDS.to }, 1);
  }

  /**
   * Returns the range of deadline ids that one `expireKeys` command expires: the ids of the first `keysPerStep` keys
   * that are due. Any further keys with the last of these ids expire in the same batch.
   */
  nextBatch(timeMs: number, versions: Versions): LeaseIdRange | null {
    if (this.pendingBatches > 0) this.pendingBatches -= 1;
    if (this.earliest === null || this.earliestMs > timeMs) return null;
    const due = { from: this.earliest, to: deadlineIdAfter(timeMs) };
    const last = versions.lastLeaseWithin(due, versions.limits.keysPerStep);
    return last === null ? null : { from: due.from, to: last + 1n };
  }

  // ----------------------------------------------------------------------------------------------- at the leader

  lead(): void {
    this.pendingBatches = 0;
    this.recentPuts = 0;
  }

  isExpiryDue(timeMs: number): boolean {
    return this.pendingBatches === 0 && this.earliestMs <= timeMs;
  }

  /**
   * Returns how many `expireKeys` commands to propose now. At most one log slot of them is in flight, so that expiry
   * does not starve client writes.
   */
  takeDueBatches(timeMs: number, keysPerBatch: number): number {
    if (this.pendingBatches > 0) return 0;
    const puts = this.recentPuts;
    this.recentPuts = 0;
    if (this.isExpiryDue(timeMs))
      this.pendingBatches = BATCHES_MIN + Math.floor((EXPIRIES_PER_PUT * puts) / keysPerBatch);
    return this.pendingBatches;
  }
}
