/**
 * One client's memory-bounded LRU cache of the state of its rate limiters' keys.
 *
 * The store has all permits, so evicting a key never grants too many. It only loses their age: the permits then become
 * free when their TTL expires, which is a little later. The idle keys are in a list, least recently used first. While
 * they exceed `IDLE_BYTES_MAX`, the first is evicted, once it has been idle for `IDLE_MS_MIN`. That protects the keys
 * with a short window, for which a TTL is too coarse.
 */

import type { Clock } from '../../client/kv/clock.ts';

/** The time by which the store will have deleted a lease's keys, on the monotonic clock. */
export interface LeaseExpiry {
  readonly lease: bigint;
  readonly atMs: number;
}

/** The compact state of a rate-limited key that is cached between calls. */
export interface PackedState {
  /** The result of `Permits.pack`. */
  readonly permits: string;
  readonly expiry: LeaseExpiry | null;
  /** Time after which the store has normally deleted every bucket in `permits`. */
  readonly usefulForMs: number;
}

export interface ActiveKey {
  /** Whether a `take()` call for this key is pending. */
  readonly isServing: boolean;
  /** Whether its namespace was closed, so that it cannot serve a view that was opened since. */
  readonly isClosed: boolean;
  pack(): PackedState;
}

interface IdleKey extends PackedState {
  readonly id: string;
  /** Time at which the key became idle, on the monotonic clock. */
  readonly idleSinceMs: number;
  older: IdleKey | null;
  newer: IdleKey | null;
}

/**
 * Memory limit for idle keys. The total budget is 32 MiB, and the remainder is for the one idle key that stays
 * unpacked.
 */
const IDLE_BYTES_MAX = 31.5 * 2 ** 20;
const IDLE_MS_MIN = 10_000;
/** Heap size of an `IdleKey` and its map entry, excluding string contents. `memory.test.ts` checks these sizes. */
const KEY_OVERHEAD_BYTES = 270;
const EXPIRY_BYTES = 80;
/** Minimum delay of the timer that evicts keys over the budget if no further call does. */
const TRIM_DELAY_MS_MIN = 1_000;
const SWEEP_INTERVAL_KEYS_MIN = 64;

export class KeyMemory<Key extends ActiveKey> {
  readonly #clock: Clock;
  /** Unpacked keys: those with a pending call, and the one named by `#lastIdleId`. */
  readonly #active = new Map<string, Key>();
  readonly #idle = new Map<string, IdleKey>();
  #oldest: IdleKey | null = null;
  #newest: IdleKey | null = null;
  /** Estimated heap size of the idle keys. */
  #bytes = 0;
  /** The key that became idle most recently. It stays unpacked, because a denied caller often retries at once. */
  #lastIdleId: string | null = null;
  /** Number of new keys until the next sweep. */
  #keysUntilSweep = SWEEP_INTERVAL_KEYS_MIN;
  #isTrimScheduled = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns the active state of a key, restoring or creating it if needed. Call `onIdle` when the key has no pending
   * call.
   * @param id  only ASCII, so that each character takes one byte
   * @param create  gets null if the key is new or was evicted
   */
  activate(id: string, create: (packed: PackedState | null) => Key): Key {
    const active = this.#active.get(id);
    if (active !== undefined && !active.isClosed) return active;
    const idle = this.#idle.get(id) ?? null;
    if (idle === null) this.#sweepIfDue();
    else this.#remove(idle);
    const created = create(idle);
    this.#active.set(id, created);
    return created;
  }

  onIdle(id: string): void {
    const previousId = this.#lastIdleId;
    this.#lastIdleId = id;
    if (previousId === null || previousId === id) return;
    const previous = this.#active.get(previousId);
    if (previous === undefined || previous.isServing) return;
    this.#active.delete(previousId);
    this.#append(previousId, previous.pack());
    this.#trim();
  }

  #trim(): void {
    while (this.#oldest !== null && this.#bytes > IDLE_BYTES_MAX) {
      const protectedMs = this.#oldest.idleSinceMs + IDLE_MS_MIN - this.#clock.now();
      if (protectedMs > 0) return this.#trimAfter(Math.max(protectedMs, TRIM_DELAY_MS_MIN));
      this.#remove(this.#oldest);
    }
  }

  #trimAfter(delayMs: number): void {
    if (this.#isTrimScheduled) return;
    this.#isTrimScheduled = true;
    this.#clock.after(delayMs, () => {
      this.#isTrimScheduled = false;
      this.#trim();
    });
  }

  /**
   * Periodically evicts the keys whose buckets have expired, so that they do not displace keys with a longer window.
   */
  #sweepIfDue(): void {
    this.#keysUntilSweep -= 1;
    if (this.#keysUntilSweep > 0) return;
    const nowMs = this.#clock.now();
    for (const key of this.#idle.values())
      if (nowMs > key.idleSinceMs + Math.max(key.usefulForMs, IDLE_MS_MIN)) this.#remove(key);
    this.#keysUntilSweep = Math.max(SWEEP_INTERVAL_KEYS_MIN, this.#idle.size);
  }

  #append(id: string, { permits, expiry, usefulForMs }: PackedState): void {
    const older = this.#newest;
    const key: IdleKey = { id, permits, expiry, usefulForMs, idleSinceMs: this.#clock.now(), older, newer: null };
    if (older === null) this.#oldest = key;
    else older.newer = key;
    this.#newest = key;
    this.#idle.set(id, key);
    this.#bytes += sizeOf(key);
  }

  #remove(key: IdleKey): void {
    const { older, newer } = key;
    if (older === null) this.#oldest = newer;
    else older.newer = newer;
    if (newer === null) this.#newest = older;
    else newer.older = older;
    this.#idle.delete(key.id);
    this.#bytes -= sizeOf(key);
  }
}

function sizeOf({ id, permits, expiry }: IdleKey): number {
  return KEY_OVERHEAD_BYTES + id.length + permits.length + (expiry === null ? 0 : EXPIRY_BYTES);
}
