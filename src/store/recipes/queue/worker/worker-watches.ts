/**
 * The three watches of a worker: on the workers, on the cancellations, and on the queue. It shares each with the other
 * workers of its store object (`shared-watch.ts`).
 */
import { TooManyWatchesError } from '../../../client/kv/errors.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { op } from '../../../client/kv/operations.ts';
import { firstKeys } from '../batches.ts';
import { LIMITS } from '../limits.ts';
import type { JobKeys } from '../records/job-keys.ts';
import type { Peers } from './claim/peers.ts';
import { parseTurnKey, type TurnKey, type WorkerTurns } from './claim/worker-turns.ts';
import { type Copy, type EntryChange, SharedWatches, type WatchedRange } from './shared-watch.ts';

/** An idle worker reads this many pages of each range, and follows at most `ADDED_PAGES_MAX` more in all. */
const FIRST_PAGES = 2;
const ADDED_PAGES_MAX = 10;

/** What may have happened. */
export type WakeReason = 'workerDied' | 'groupsUnchecked' | 'jobCancelled' | 'turnsChanged' | 'queueUnknown';
type Wake = (reason: WakeReason) => void;
type QueueEntry = TurnKey | 'paused';

/** Their entries are the keys' values. */
const textWatches = new SharedWatches<string>();
const queueWatches = new SharedWatches<QueueEntry>();

export class WorkerWatches {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #peers: Peers;
  readonly #turns: WorkerTurns;
  readonly #wake: Wake;
  readonly #report: (error: unknown) => void;
  /** End the subscriptions that last as long as the worker's lease. */
  readonly #stops: (() => void)[] = [];
  #stopQueueWatch: (() => void) | null = null;
  #isPaused = false;
  #revision: number | null = null;

  constructor(
    store: KeyValueStore,
    keys: JobKeys,
    peers: Peers,
    turns: WorkerTurns,
    wake: Wake,
    report: (error: unknown) => void,
  ) {
    this.#store = store;
    this.#keys = keys;
    this.#peers = peers;
    this.#turns = turns;
    this.#wake = wake;
    this.#report = report;
  }

  get isWatching(): boolean {
    return this.#stopQueueWatch !== null;
  }

  /** As last seen by the watch on the queue. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** The revision at which the turns show the queue. Null unless the watch on the queue is running. */
  get revision(): number | null {
    return this.#revision;
  }

  /** Starts the watches that last as long as the worker's lease. They have few events. */
  start(worker: string, dedicatedTo: string): void {
    this.#stops.push(this.#watchWorkers(worker, dedicatedTo));
    if (this.#keys.isQueue) this.#stops.push(this.#watchCancellations(worker));
  }

  /** Follows the first keys that wait for a worker. The watch ends when there are too many, or when it needs the next ones. */
  watchQueue(): void {
    this.#stopQueueWatch ??= queueWatches.subscribe(this.#store, queueRange(this.#keys), {
      onCopy: ({ entries, revision }) => {
        this.#isPaused = false;
        this.#updateTurns(entries, revision);
        this.#turns.restart();
        this.#wake('turnsChanged');
      },
      onChanges: (changes, { revision }) => {
        this.#updateTurns(changes, revision);
        this.#wake('turnsChanged');
      },
      onError: (error) => {
        this.#onError(error);
        this.#clearTurns();
        this.#wake('queueUnknown');
      },
      onOverflow: () => {
        this.unwatchQueue();
        this.#wake('queueUnknown');
      },
    });
  }

  unwatchQueue(): void {
    this.#stopQueueWatch?.();
    this.#stopQueueWatch = null;
    this.#clearTurns();
  }

  close(): void {
    for (const stop of this.#stops) stop();
    this.unwatchQueue();
  }

  /**
   * Replaces the watches that other workers keep running, after this one has lost its lease. Its store may have been
   * replaced by one with a lower revision, and a watch then gets no events and no error.
   */
  restartShared(): void {
    const [store, keys] = [this.#store, this.#keys];
    textWatches.restart(store, keys.workersRange);
    textWatches.restart(store, keys.cancellationsRange);
    queueWatches.restart(store, keys.watchedRange);
  }

  /** The loop's own requests meet any other error that lasts. */
  #onError(error: unknown): void {
    if (error instanceof TooManyWatchesError) this.#report(error);
  }

  #clearTurns(): void {
    this.#revision = null;
    this.#turns.clear();
  }

  #updateTurns(changes: Iterable<EntryChange<QueueEntry>>, revision: number): void {
    this.#revision = revision;
    const [turns, pausedKey] = [this.#turns, this.#keys.paused];
    for (const [key, entry] of changes) {
      if (key === pausedKey) {
        this.#isPaused = entry !== null;
        turns.restart();
      } else if (entry === null) turns.delete(key);
      else if (entry !== 'paused') turns.add(entry);
    }
  }

  #watchWorkers(worker: string, dedicatedTo: string): () => void {
    const [keys, wake] = [this.#keys, this.#wake];
    const prefix = keys.worker();
    const updatePeers = ({ entries }: Copy<string>): void => {
      const peers = [...entries].filter(([key, value]) => key.startsWith(prefix) && value === dedicatedTo);
      this.#peers.setWorkers(peers.map(([key]) => key.slice(prefix.length)));
    };
    return textWatches.subscribe(this.#store, wholeRange(keys.workersRange), {
      onCopy: (copy) => {
        updatePeers(copy);
        if (keys.isQueue) wake('groupsUnchecked');
        wake('workerDied');
      },
      onChanges: (changes, copy) => {
        updatePeers(copy);
        for (const [key, value] of changes) {
          // A worker that has died may have been checking the groups.
          if (keys.isQueue && (value === null || value === worker)) wake('groupsUnchecked');
          if (value === null && key !== keys.groupsChecked) wake('workerDied');
        }
      },
      onError: (error) => {
        this.#onError(error);
        wake('workerDied');
      },
    });
  }

  #watchCancellations(worker: string): () => void {
    const prefix = this.#keys.cancellation(worker);
    const takeNotices = (notices: Iterable<EntryChange<string>>): void => {
      for (const [key, value] of notices) {
        if (value === null || !key.startsWith(prefix)) continue;
        this.#wake('jobCancelled');
        this.#store.delete(key).catch(() => {}); // otherwise the notice ends with the lease
      }
    };
    return textWatches.subscribe(this.#store, wholeRange(this.#keys.cancellationsRange), {
      onCopy: ({ entries }) => takeNotices(entries),
      onChanges: takeNotices,
      onError: (error) => this.#onError(error),
    });
  }
}

function wholeRange(range: WatchedRange<string>['range']): WatchedRange<string> {
  return {
    range,
    reads: [op.get(range, { sortBy: 'create' })],
    addedKeysMax: Number.POSITIVE_INFINITY,
    parse: (_, kv) => kv.valueText,
  };
}

function queueRange(keys: JobKeys): WatchedRange<QueueEntry> {
  const limit = FIRST_PAGES * LIMITS.pageKeys;
  return {
    range: keys.watchedRange,
    reads: [
      op.get(keys.paused),
      ...[...keys.claimable, { prefix: keys.groupRequests() }].map((range) => firstKeys(range, limit)),
      ...keys.stateRanges('delayed').map((range) => firstKeys(range, limit, { keysOnly: true })),
    ],
    addedKeysMax: ADDED_PAGES_MAX * LIMITS.pageKeys,
    parse: (key, kv) => (key === keys.paused ? 'paused' : parseTurnKey(keys, key, kv)),
  };
}
