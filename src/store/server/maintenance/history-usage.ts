import { DamagedRowError } from '../../../kernel/storage/storage.ts';
import type { StoreMachine } from '../../machine/machine.ts';
import type { Slices } from '../../machine/mvcc/history-reader.ts';
import { estimateHistoryBytes, estimateHistoryBytesMax } from '../../machine/mvcc/history-size.ts';
import type { KeyspaceStats, MemberContext } from '../keyspace/keyspace.ts';
import type { RetentionSetting } from './retention-setting.ts';

/** Less history than this is not worth a warning. */
const HISTORY_BYTES_MIN = 10_000_000;
/** An estimate is reused until the rows, keys or bytes have changed by this fraction. */
const CHANGE_MAX = 1 / 32;
/**
 * The periodic check reuses an estimate for this long if only the number of rows has changed. An estimate reads
 * megabytes, and a stream of small writes beside a few large values would otherwise cause one every second.
 */
const ROWS_CHECK_MS = 60_000;
/** A client counts as compacting regularly if it compacted twice in this time. Kubernetes does every five minutes. */
const REGULAR_COMPACTION_MS = 15 * 60_000;
/** Time slice for sampling, per event-loop turn. Even a fast disk serves only a few reads in this time. */
const SLICE_MS = 0.5;

interface Parts extends Pick<MemberContext, 'environment'> {
  readonly keyspace: KeyspaceStats;
  readonly replicas: { readonly stores: readonly StoreMachine<unknown>[] };
}

/** An upper bound costs less than a full estimate, and shows for most stores that no warning is due. */
type Precision = 'upperBound' | 'full';

interface Estimate {
  /** The keys, bytes and rows when the sample began. */
  readonly counts: readonly number[];
  readonly share: number;
  readonly atMs: number;
}

type Store = StoreMachine<unknown>;

/**
 * Tracks how much of the store is history. Only this member's replicas are sampled: a member of a sharded store assumes
 * that the other shards have the same share of history.
 *
 * The getters read no rows, and report the last estimates. `refresh` and `check` renew those, one sample at a time.
 */
export class HistoryUsage {
  readonly #parts: Parts;
  readonly #retention: Pick<RetentionSetting, 'current'>;
  readonly #estimates = { upperBound: new WeakMap<Store, Estimate>(), full: new WeakMap<Store, Estimate>() };
  /** Resolves when all requested samples have ended. */
  #sampled: Promise<unknown> = Promise.resolve();
  /** The queued refresh that has not started yet, shared by concurrent callers. Null if there is none. */
  #nextRefresh: Promise<void> | null = null;
  #isChecking = false;
  #compactRevision: number | null = null;
  /** When the last two compactions were noticed, oldest first. */
  #compactedAtMs: readonly number[] = [];

  constructor(parts: Parts, retention: Pick<RetentionSetting, 'current'>) {
    this.#parts = parts;
    this.#retention = retention;
  }

  /** Estimated size of the history in bytes. */
  get bytes(): number {
    return this.#scale((store) => this.#estimates.full.get(store));
  }

  /**
   * Whether history makes up most of a sizeable store, with no regular compaction and no explicit choice to keep it.
   */
  get isExcessive(): boolean {
    return this.#mayBeExcessive() && this.bytes >= this.#excessiveBytes;
  }

  /**
   * Refreshes the estimates. Resolves once each is at least as recent as this call, or its replica can no longer be
   * read.
   */
  refresh(): Promise<void> {
    if (this.#parts.replicas.stores.every((store) => this.#isKnown(store, 'full', 0))) return Promise.resolve();
    this.#nextRefresh ??= this.#afterOtherSamples(() => {
      this.#nextRefresh = null;
      return this.#sampleStores('full', 0);
    });
    return this.#nextRefresh;
  }

  /**
   * Returns `isExcessive`, sampling as little as possible. Returns false while an earlier check is running. Call it
   * regularly, so that it detects compactions.
   */
  async check(): Promise<boolean> {
    if (!this.#mayBeExcessive() || this.#isChecking) return false;
    this.#isChecking = true;
    try {
      return await this.#afterOtherSamples(async () => {
        await this.#sampleStores('upperBound', ROWS_CHECK_MS);
        if (this.#scale((store) => this.#latest(store)) < this.#excessiveBytes) return false;
        await this.#sampleStores('full', ROWS_CHECK_MS);
        return this.isExcessive;
      });
    } finally {
      this.#isChecking = false;
    }
  }

  #mayBeExcessive(): boolean {
    if (this.#retention.current !== undefined) return false;
    if (this.#isCompactedRegularly() || this.#totalBytes < HISTORY_BYTES_MIN) return false;
    return !this.#parts.replicas.stores.some(({ compaction }) => compaction.isSweeping);
  }

  /** Extrapolates the size of the whole store's history from the local replicas' estimates. */
  #scale(estimateOf: (store: Store) => Estimate | undefined): number {
    const localHistoryBytes = this.#parts.replicas.stores
      .filter(hasHistory)
      .reduce((sum, store) => sum + (estimateOf(store)?.share ?? 0) * store.versions.bytes, 0);
    return Math.round((localHistoryBytes / Math.max(1, this.#localBytes)) * this.#totalBytes);
  }

  get #excessiveBytes(): number {
    return Math.max(HISTORY_BYTES_MIN, this.#totalBytes / 2);
  }

  get #localBytes(): number {
    return this.#parts.replicas.stores.reduce((sum, { versions }) => sum + versions.bytes, 0);
  }

  /**
   * The store's total size. In a sharded store the cached total is 0 until statistics are first requested, so the local
   * size is a lower bound.
   */
  get #totalBytes(): number {
    return Math.max(this.#localBytes, this.#parts.keyspace.stats().bytes);
  }

  #isCompactedRegularly(): boolean {
    const nowMs = this.#parts.environment.now();
    const { compactRevision } = this.#parts.keyspace.stats();
    if (this.#compactRevision !== null && compactRevision > this.#compactRevision) {
      this.#compactedAtMs = [...this.#compactedAtMs, nowMs].slice(-2);
    }
    this.#compactRevision = compactRevision;
    return this.#compactedAtMs.filter((atMs) => nowMs - atMs < REGULAR_COMPACTION_MS).length === 2;
  }

  /**
   * Returns the most recent estimate. A full estimate deletes the upper bound, so an existing upper bound is always
   * newer.
   */
  #latest(store: Store): Estimate | undefined {
    return this.#estimates.upperBound.get(store) ?? this.#estimates.full.get(store);
  }

  /** @param reuseMs  age up to which an estimate is reused although the number of rows has changed */
  #isKnown(store: Store, precision: Precision, reuseMs: number): boolean {
    if (!hasHistory(store)) return true;
    const last = precision === 'full' ? this.#estimates.full.get(store) : this.#latest(store);
    if (last === undefined) return false;
    const counts = countsOf(store);
    const isClose = (count: number, at: number): boolean => Math.abs(count - (counts[at] ?? 0)) <= count * CHANGE_MAX;
    const isRecent = this.#parts.environment.now() - last.atMs < reuseMs;
    return last.counts.slice(0, isRecent ? -1 : undefined).every(isClose);
  }

  #afterOtherSamples<T>(sample: () => Promise<T>): Promise<T> {
    const result = this.#sampled.then(sample);
    this.#sampled = result.catch(() => {}); // the caller gets the error
    return result;
  }

  async #sampleStores(precision: Precision, reuseMs: number): Promise<void> {
    const { environment, replicas } = this.#parts;
    const estimate = precision === 'full' ? estimateHistoryBytes : estimateHistoryBytesMax;
    for (const store of replicas.stores) {
      if (this.#isKnown(store, precision, reuseMs)) continue;
      const { bytes, compactRevision } = store.stats();
      const [counts, atMs] = [countsOf(store), environment.now()];
      const historyBytes = await this.#runInSlices(store, estimate(store.versions, compactRevision));
      if (historyBytes === null) continue;
      this.#estimates.upperBound.delete(store);
      this.#estimates[precision].set(store, { counts, share: Math.min(1, historyBytes / Math.max(1, bytes)), atMs });
    }
  }

  /** Returns null if the member closes, the replica is removed or receives a snapshot, or a row is damaged. */
  async #runInSlices(store: Store, steps: Slices<number>): Promise<number | null> {
    const { environment, replicas } = this.#parts;
    try {
      for (;;) {
        await environment.yieldToEventLoop();
        if (!replicas.stores.includes(store)) return null;
        const endMs = environment.realNow() + SLICE_MS;
        do {
          const { done, value } = steps.next();
          if (done) return value;
        } while (environment.realNow() < endMs);
      }
    } catch (error) {
      // A damaged row must not make the status fail. It is repaired when a request reads it.
      if (error instanceof DamagedRowError) return null;
      throw error;
    }
  }
}

function hasHistory({ versions }: Store): boolean {
  return versions.rows > versions.index.size;
}

function countsOf({ versions }: Store): number[] {
  return [versions.index.size, versions.bytes, versions.rows];
}
