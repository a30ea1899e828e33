/**
 * Decides when the transactions that wait-die has refused may try again. Each waits with a `released` query. If all
 * were answered when the lock is released, one would get it, and the others would be refused again at every release.
 *
 * So the leader wakes a transaction only when no older one holds a conflicting lock, waits for one in the lock table,
 * or has been woken and is on its way. Conflicting transactions thus retry one at a time, oldest first.
 *
 * A transaction in this queue holds no lock and delays no other, and it waits only for older ones, so the queue adds no
 * deadlock. It is not replicated and changes no command's result. A query that it does not know, as after an election,
 * is answered when the request that it names has released its locks.
 */
import type { ShardingLimits } from '../limits.ts';
import { isOlder, type LockRequest, type Participant } from '../txn/participant.ts';
import { locksConflict } from '../txn/read-write-set.ts';

/**
 * Maximum number of woken requests to track, because each waiter is compared with all of them. Any beyond this number
 * block no waiters.
 */
const WOKEN_MAX = 256;
/**
 * Work limit of one step: it examines the oldest waiters until their locks add up to this number. The rest wait for the
 * next step.
 */
const LOCKS_PER_STEP = 4_096;

interface Waiter {
  readonly request: LockRequest;
  /** Name of the older request that this waiter waits for. */
  behind: string;
  askedAtMs: number;
}

/**
 * The leader's queue of transactions that wait to retry after a lock conflict. All maps are keyed by request name; see
 * `lockHolderName`.
 */
export class RetryQueue {
  isLeading = false;
  /** Refused requests whose `released` query has not arrived yet, oldest first. */
  readonly refused: Map<string, LockRequest> = new Map();
  readonly waiters: Map<string, Waiter> = new Map();
  /** Requests that have been woken, and whose next command has yet to be executed. */
  readonly woken: Map<string, { readonly request: LockRequest; readonly atMs: number }> = new Map();

  get isEmpty(): boolean {
    return this.refused.size + this.waiters.size + this.woken.size === 0;
  }

  setLeading(isLeading: boolean): void {
    this.isLeading = isLeading;
    this.refused.clear();
    this.waiters.clear();
    this.woken.clear();
  }

  onRefused(request: LockRequest): void {
    if (this.isLeading) this.refused.set(request.holder, request);
  }

  /** Called for each write or prepare, before it is admitted. */
  onCommand(name: string): void {
    this.refused.delete(name);
    this.waiters.delete(name);
    this.woken.delete(name);
  }

  /** Called for each copy of the query with which the request `name` waits for the request `behind`. */
  onQuery(name: string, behind: string, nowMs: number): void {
    const [request, waiter] = [this.refused.get(name), this.waiters.get(name)];
    this.refused.delete(name);
    if (request !== undefined) this.waiters.set(name, { request, behind, askedAtMs: nowMs });
    else if (waiter !== undefined) waiter.askedAtMs = nowMs;
  }

  /**
   * Drops the refused requests whose `released` query has not arrived within the recovery timeout.
   * @param timeMs  the group's replicated time
   */
  expireRefusals(timeMs: number, { recoveryTimeoutMs }: ShardingLimits): void {
    for (const [name, { sinceMs }] of this.refused) {
      if (timeMs - sinceMs < recoveryTimeoutMs) return;
      this.refused.delete(name);
    }
  }

  /** Drops the waiters whose routers have not resent their query since `sinceMs`. */
  expireWaiters(sinceMs: number): void {
    for (const [name, { askedAtMs }] of this.waiters) if (askedAtMs < sinceMs) this.waiters.delete(name);
  }

  /** Wakes the waiters that may retry now, by removing them from `waiters`. */
  advance(participant: Participant, limits: ShardingLimits, nowMs: number): void {
    this.expireWoken(nowMs - limits.recoveryTimeoutMs);
    let lockCount = 0;
    for (const waiter of this.findUnblocked(participant)) {
      if (lockCount >= LOCKS_PER_STEP) return;
      const { request } = waiter;
      lockCount += request.locks.length;
      const older =
        this.findOlderWoken(request) ??
        participant.findConflicts(request, limits).find((other) => !isOlder(request, other));
      if (older !== undefined) {
        waiter.behind = older.holder;
        continue;
      }
      this.waiters.delete(request.holder);
      if (this.woken.size < WOKEN_MAX) this.woken.set(request.holder, { request, atMs: nowMs });
    }
  }

  /**
   * Drops the woken requests that have not retried in time. Their router may have crashed, and with it many of the
   * waiters. So all waiters behind such a request are woken together, and the live ones wait out one timeout instead of
   * one for each.
   */
  private expireWoken(sinceMs: number): void {
    const missing = new Set<string>();
    for (const [name, { atMs }] of this.woken) if (atMs <= sinceMs) missing.add(name);
    if (missing.size === 0) return;
    for (const name of missing) this.woken.delete(name);
    for (const [name, { behind }] of this.waiters) if (missing.has(behind)) this.waiters.delete(name);
  }

  /** Returns the waiters whose blocking request (`behind`) has finished, oldest first. */
  private findUnblocked(participant: Participant): Waiter[] {
    return this.waiters
      .values()
      .filter(({ behind }) => !this.woken.has(behind) && !participant.holdsOrAwaitsLocks(behind))
      .toArray()
      .sort((a, b) => (isOlder(a.request, b.request) ? -1 : 1));
  }

  private findOlderWoken(request: LockRequest): LockRequest | undefined {
    for (const { request: other } of this.woken.values())
      if (isOlder(other, request) && locksConflict(request.locks, other.locks)) return other;
    return undefined;
  }
}
