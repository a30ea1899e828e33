/**
 * Reads a topic's messages. The history has every message, even an expired one, so a watch misses nothing. If the
 * history that a subscriber needs is compacted, it reads the messages that remained at the oldest revision instead.
 *
 * A message that expired before that revision has left no trace. It took one revision to publish and one to delete, so
 * there was none if all compacted revisions but one published a message that remains. An older message that remains is
 * no proof, because messages expire out of order: publishers may have their own leases, and differ in `keepSeconds`.
 */

import { isWaiter } from '../../api/lock-keys.ts';
import { type Change, REPORTS_START, type WatchProgress } from '../../client/kv/change.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import { WatchCompactedError } from '../../client/kv/watch-position.ts';
import type { WatchStart } from '../../client/kv/watch-start.ts';
import { Backlog } from './backlog.ts';
import { isAfter } from './positions.ts';

/** A part of a topic in which messages may have expired before a subscriber received them. */
export interface PossibleGap {
  /** The subscriber has missed nothing up to this revision, apart from gaps that were reported earlier. */
  readonly after: number;
  /** Last revision that a missed message can have. */
  readonly through: number;
  /**
   * Whether a message from before the gap was still retained. That does not prove that none was lost, because messages
   * expire out of order.
   */
  readonly hasOlderMessage: boolean;
}

export interface SubscriptionOptions {
  readonly onPossibleGap: (gap: PossibleGap) => unknown;
  readonly progressIntervalMs: number | undefined;
  readonly signal: AbortSignal;
}

export class Subscription {
  readonly #store: KeyValueStore;
  readonly #keys: { readonly prefix: string };
  readonly #onPossibleGap: (gap: PossibleGap) => unknown;
  readonly #progressIntervalMs: number | undefined;
  readonly #signal: AbortSignal;
  /** First revision whose messages have not all been read. */
  #next = 0;

  constructor(store: KeyValueStore, prefix: string, options: SubscriptionOptions) {
    this.#store = store;
    this.#keys = { prefix };
    this.#onPossibleGap = options.onPossibleGap;
    this.#progressIntervalMs = options.progressIntervalMs;
    this.#signal = options.signal;
  }

  /** Yields the keys of the messages after a position, or of new messages, and the progress of its watch. */
  async *messages(after: number | WatchStart): AsyncGenerator<KeyValue | WatchProgress, never> {
    const start = typeof after === 'number' ? after : (await after(this.#signal)) - 1;
    this.#next = Math.floor(start) + 1;
    // Deduplicates the messages of the latest revision, because a compaction can end the watch partway through a very
    // large revision.
    const delivered = new Set<string>();
    const isWanted = (kv: KeyValue): boolean => !isWaiter(kv) && isAfter(kv, start) && !delivered.has(kv.keyText);
    for (;;) {
      try {
        for await (const item of this.#watch()) {
          if (item.type === 'progress') {
            if (typeof after !== 'number' || item.revision > after) yield item;
            continue;
          }
          const { revision, kv } = item;
          if (revision >= this.#next) delivered.clear();
          this.#next = revision + 1;
          if (kv === null || !isWanted(kv)) continue;
          delivered.add(kv.keyText);
          yield kv;
        }
      } catch (error) {
        if (!(error instanceof WatchCompactedError)) throw error;
        if (error.nextRevision >= this.#next) delivered.clear();
        this.#next = error.nextRevision;
        for await (const kv of this.#catchUp(error.oldestRevision, start)) if (isWanted(kv)) yield kv;
      }
    }
  }

  /**
   * Opens the watch, and has it report its start revision. Without `after`, or after a gap, the subscriber could not
   * otherwise resume from there.
   */
  #watch(): AsyncIterable<Change | WatchProgress> {
    const options = {
      revision: this.#next,
      progressIntervalMs: this.#progressIntervalMs,
      [REPORTS_START]: true,
      signal: this.#signal,
    };
    return this.#store.watch(this.#keys, options);
  }

  /** Catches up after a compaction: yields the messages that still existed at revision `oldest`. */
  async *#catchUp(oldest: number, start: number): AsyncGenerator<KeyValue> {
    const backlog = new Backlog(this.#store, this.#keys.prefix, oldest, this.#signal);
    let isReported = false;
    for await (const { kvs, last } of backlog.pages(this.#next)) {
      const unexplained = last - this.#next + 1 - new Set(kvs.map((kv) => kv.createRevision)).size;
      // The revision that deleted a message may be in a later page, or after `oldest` if the backlog was read later.
      const hasSeenAllRevisions = last === oldest && !backlog.isOvertaken;
      if (!isReported && unexplained > (hasSeenAllRevisions ? 1 : 0)) {
        isReported = true;
        const hasOlderMessage = backlog.oldestMessage <= this.#next;
        await this.#onPossibleGap({ after: Math.max(start, this.#next - 1), through: oldest, hasOlderMessage });
      }
      yield* kvs;
      this.#next = last + 1;
    }
  }
}
