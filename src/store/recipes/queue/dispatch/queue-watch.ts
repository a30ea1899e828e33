/**
 * An idle dispatcher's watch-based cache of the first keys that can give it a job: waiting jobs, delayed jobs and
 * requests to check a group. The cache determines when to poll for jobs, and on a quiet queue it saves the read.
 *
 * Several dispatchers take **turns** for each key, in the order of `Peers`. The first goes at once, the next two after
 * a few round trips, the next four after twice as long, and so on. So dead or full workers delay a job only briefly,
 * and the other dispatchers send no request unless the key still exists at their turn.
 */
import type { Change } from '../../../client/kv/change.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { op } from '../../../client/kv/operations.ts';
import { firstKeys } from '../batches.ts';
import { LIMITS } from '../limits.ts';
import { dueMs, type JobKeys } from '../records/job-keys.ts';
import { type Candidate, inOrder, type QueueHead } from '../records/queue-head.ts';
import type { RoundTrips } from '../round-trips.ts';
import { NEVER } from '../wake-up.ts';
import { followRange } from './follow-range.ts';
import type { Peers } from './peers.ts';

/** The cache starts with this many pages of each range, and grows by at most `ADDED_PAGES_MAX` pages in total. */
const FIRST_PAGES = 2;
const ADDED_PAGES_MAX = 10;
/** The queue counts as backlogged above this number of waiting jobs and group check requests. */
const BACKLOG_KEYS = 16;
/** Exponential backoff for repeated polls while a key still exists after this dispatcher's turn. */
const RETRY_MS = { first: 25, max: 1_000 };

interface WatchedKey {
  readonly kind: 'waiting' | 'delayed' | 'groups';
  readonly kv: KeyValue;
  /** The wall-clock time at which a delayed job is due, or -Infinity. */
  readonly dueMs: number;
  /** How long this dispatcher leaves the key to other dispatchers, in multiples of `RoundTrips.waitMs`. */
  readonly waits: number;
  /** The monotonic time at which the key appeared, or the queue resumed. */
  sinceMs: number;
  /** Whether the dispatcher has polled for jobs since its turn for this key began. */
  wasTried: boolean;
}

export interface QueueWatchListener {
  onChange(): void;
  /** Called when the cache is dropped. `error` is null if the cache merely exceeded its size limits. */
  onLost(error: unknown): void;
}

export class QueueWatch {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #peers: Peers;
  readonly #roundTrips: RoundTrips;
  readonly #listener: QueueWatchListener;
  readonly #watched: Map<string, WatchedKey> = new Map();
  #stop: (() => void) | null = null;
  /** Revision of the cached keys, or null if nothing is cached. */
  #revision: number | null = null;
  #isPaused = false;
  /** Last key of each read that was truncated at its limit. If that key changes, the cache needs the keys beyond it. */
  #lastKeys: readonly (string | undefined)[] = [];
  #sizeMax = 0;
  #retry = { atMs: 0, delayMs: RETRY_MS.first };

  constructor(store: KeyValueStore, keys: JobKeys, peers: Peers, roundTrips: RoundTrips, listener: QueueWatchListener) {
    this.#store = store;
    this.#keys = keys;
    this.#peers = peers;
    this.#roundTrips = roundTrips;
    this.#listener = listener;
  }

  start(): void {
    if (this.#stop !== null) return;
    const keys = this.#keys;
    const limit = FIRST_PAGES * LIMITS.pageKeys;
    this.#stop = followRange(this.#store, {
      range: keys.watchedRange,
      reads: [
        op.get(keys.paused),
        ...[...keys.claimable, { prefix: keys.groupRequests() }].map((range) => firstKeys(range, limit)),
        ...keys.stateRanges('delayed').map((range) => firstKeys(range, limit, { keysOnly: true })),
      ],
      onRead: ([paused = [], ...pages], revision) => {
        this.#isPaused = paused.length > 0;
        for (const kv of pages.flat()) this.#add(kv.keyText, kv);
        this.#lastKeys = pages.map((page) => page[limit - 1]?.keyText);
        this.#sizeMax = this.#watched.size + ADDED_PAGES_MAX * LIMITS.pageKeys;
        this.#onChanges([], revision);
      },
      onChanges: (changes, revision) => this.#onChanges(changes, revision),
      onError: (error) => {
        this.#dropCopy();
        this.#listener.onLost(error);
      },
    });
  }

  stop(): void {
    this.#stop?.();
    this.#stop = null;
    this.#dropCopy();
  }

  get hasCopy(): boolean {
    return this.#revision !== null;
  }

  get hasBacklog(): boolean {
    let count = 0;
    for (const { kind } of this.#watched.values()) if (kind !== 'delayed') count += 1;
    return count > BACKLOG_KEYS;
  }

  /**
   * Returns the cached queue head. Returns null if the cache is older than `revision`, or shows more work than claiming
   * a few jobs.
   */
  headSince(revision: number): QueueHead | null {
    if (this.#revision === null || this.#revision < revision) return null;
    const wallMs = this.#store.clock.date().getTime();
    const waiting: KeyValue[] = [];
    for (const [key, { kind, kv, dueMs }] of this.#watched) {
      if (dueMs > wallMs) continue;
      if (kind !== 'waiting' || waiting.push(kv) > BACKLOG_KEYS || this.#lastKeys.includes(key)) return null;
    }
    return {
      source: 'watch',
      revision: this.#revision,
      isPaused: this.#isPaused,
      waiting: waiting.length > 1 ? inOrder(this.#keys, waiting) : waiting,
      hasMore: false,
      delayed: [],
      requests: [],
      dedications: [],
    };
  }

  /** Removes a claimed job from the cache before the watch reports the claim, unless its key has been written again. */
  onClaimed({ keyText, revision }: Candidate): void {
    if (this.#watched.get(keyText)?.kv.modRevision === revision && !this.#lastKeys.includes(keyText))
      this.#watched.delete(keyText);
  }

  /** Whether another dispatcher has the first turn to claim this key. False for a key that is not cached. */
  isLeftToOthers(key: string): boolean {
    const watched = this.#watched.get(key);
    return watched !== undefined && !watched.wasTried && watched.waits > 0;
  }

  /** Returns the monotonic time at which the dispatcher should next poll for jobs. */
  nextTurnAtMs(): number {
    let atMs = NEVER;
    if (this.#isPaused || this.#watched.size === 0) return atMs;
    const turnAtMs = this.#turns();
    for (const watched of this.#watched.values())
      atMs = Math.min(atMs, watched.wasTried ? this.#retry.atMs : turnAtMs(watched));
    return atMs;
  }

  /** Called at each poll. Marks the keys whose turn has come as tried, and updates the retry backoff. */
  takeTurns(): void {
    const turnAtMs = this.#turns();
    const nowMs = this.#store.clock.now();
    let delayMs = Math.min(2 * this.#retry.delayMs, RETRY_MS.max);
    for (const watched of this.#watched.values()) {
      const hasCome = turnAtMs(watched) <= nowMs;
      if (hasCome && !watched.wasTried) delayMs = Math.max(RETRY_MS.first, this.#roundTrips.waitMs);
      watched.wasTried = hasCome;
    }
    this.#retry = { atMs: nowMs + delayMs, delayMs };
  }

  /** Returns a function that gives the monotonic time of this dispatcher's turn for a key. */
  #turns(): (watched: WatchedKey) => number {
    const { clock } = this.#store;
    const [nowMs, wallMs, waitMs] = [clock.now(), clock.date().getTime(), this.#roundTrips.waitMs];
    return ({ sinceMs, dueMs, waits }) => Math.max(sinceMs, nowMs + (dueMs - wallMs)) + waits * waitMs;
  }

  #onChanges(changes: readonly Change[], revision: number): void {
    for (const { keyText, kv } of changes) {
      if (this.#lastKeys.includes(keyText) || this.#watched.size > this.#sizeMax) {
        this.stop();
        return this.#listener.onLost(null);
      }
      if (keyText === this.#keys.paused) this.#onPause(kv !== null);
      else if (kv === null) this.#watched.delete(keyText);
      else this.#add(keyText, kv);
    }
    this.#revision = revision;
    this.#listener.onChange();
  }

  #onPause(isPaused: boolean): void {
    this.#isPaused = isPaused;
    const sinceMs = this.#store.clock.now();
    for (const watched of this.#watched.values()) Object.assign(watched, { sinceMs, wasTried: false });
  }

  #add(key: string, kv: KeyValue): void {
    const { kind } = this.#keys.identify(key);
    if (kind !== 'waiting' && kind !== 'delayed' && kind !== 'groups') return;
    const due = kind === 'delayed' ? dueMs(this.#keys, kv) : Number.NEGATIVE_INFINITY;
    const waits = Math.floor(Math.log2(this.#peers.rank(key, kind === 'groups' ? kv.valueText : '') + 1));
    this.#watched.set(key, { kind, kv, waits, dueMs: due, sinceMs: this.#store.clock.now(), wasTried: false });
  }

  #dropCopy(): void {
    this.#revision = null;
    this.#watched.clear();
  }
}
