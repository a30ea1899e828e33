/** The watches of a worker. They only decide when the loop reads, and never what it writes. */
import type { Operation } from '../../../../api/kv_pb.ts';
import type { Change } from '../../../kv/change.ts';
import type { KeyValue } from '../../../kv/key-value.ts';
import type { KeyValueStore } from '../../../kv/key-value-store.ts';
import { op } from '../../../kv/operations.ts';
import { keysRead } from '../../../kv/results.ts';
import type { Selection } from '../../../kv/selection.ts';
import { firstKeys } from '../batches.ts';
import { LIMITS } from '../limits.ts';
import type { JobKeys } from '../records/job-keys.ts';
import type { Peers } from './claim/peers.ts';
import type { WorkerTurns } from './claim/worker-turns.ts';

const RETRY_DELAY_MS = 1_000;
/** The kinds of keys that can give an idle worker a job. */
const WAKING_KINDS: ReadonlySet<string> = new Set(['waiting', 'delayed', 'groups']);
/** An idle worker reads this many pages of each range, and follows at most `ADDED_PAGES_MAX` more in all. */
const FIRST_PAGES = 2;
const ADDED_PAGES_MAX = 10;

/** What may have happened. */
export type WakeReason = 'workerDied' | 'groupsUnchecked' | 'jobCancelled' | 'turnsChanged' | 'queueUnknown';
type Wake = (reason: WakeReason) => void;

interface Follower {
  readonly range: Selection;
  readonly reads: readonly Operation[];
  /** Gets the results of `reads`, at the start and whenever changes may have been missed. */
  onRead(pages: readonly (readonly KeyValue[])[]): void;
  onChange(change: Change): void;
  onError(): void;
}

export class WorkerWatches {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #peers: Peers;
  readonly #turns: WorkerTurns;
  readonly #wake: Wake;
  readonly #closed: AbortController = new AbortController();
  #queueWatch: AbortController | null = null;
  #isPaused = false;

  constructor(store: KeyValueStore, keys: JobKeys, peers: Peers, turns: WorkerTurns, wake: Wake) {
    this.#store = store;
    this.#keys = keys;
    this.#peers = peers;
    this.#turns = turns;
    this.#wake = wake;
  }

  get isWatching(): boolean {
    return this.#queueWatch !== null;
  }

  /** As last seen by the watch on the queue. */
  get isPaused(): boolean {
    return this.#isPaused;
  }

  /** Starts the watches that last as long as the worker's lease. They have few events. */
  start(worker: string, dedicatedTo: string): void {
    const [keys, wake] = [this.#keys, this.#wake];
    const peers = new Set<string>();
    const update = (key: string, kv: KeyValue | null): void => {
      const name = key.slice(keys.worker().length);
      if (kv?.valueText === dedicatedTo) peers.add(name);
      else peers.delete(name);
    };
    void this.#follow(this.#closed.signal, {
      range: keys.workersRange,
      reads: [op.get({ prefix: keys.worker() }, { sortBy: 'create' })],
      onRead: ([workers = []]) => {
        peers.clear();
        for (const kv of workers) update(kv.keyText, kv);
        this.#peers.setWorkers(peers);
        if (keys.isQueue) wake('groupsUnchecked');
        wake('workerDied');
      },
      onChange: ({ keyText, kv }) => {
        // A worker that has died may have been checking the groups.
        if (keys.isQueue && (kv === null || kv.valueText === worker)) wake('groupsUnchecked');
        if (keyText === keys.groupsChecked) return;
        update(keyText, kv);
        this.#peers.setWorkers(peers);
        if (kv === null) wake('workerDied');
      },
      onError: () => wake('workerDied'), // the loop's own requests meet an error that lasts
    });
    if (!keys.isQueue) return;
    void this.#follow(this.#closed.signal, {
      range: { prefix: keys.cancellation(worker) },
      reads: [op.count(keys.paused)],
      onRead: () => {},
      onChange: ({ kv }) => {
        if (kv === null) return;
        wake('jobCancelled');
        this.#store.delete(kv.key).catch(() => {}); // otherwise the notice ends with the lease
      },
      onError: () => {},
    });
  }

  /** Follows the first keys that wait for a worker. The watch ends when there are too many, or when it needs the next ones. */
  watchQueue(): void {
    if (this.#queueWatch !== null) return;
    this.#queueWatch = new AbortController();
    const [keys, turns, wake] = [this.#keys, this.#turns, this.#wake];
    const limit = FIRST_PAGES * LIMITS.pageKeys;
    let lastKeys: readonly (string | undefined)[] = [];
    let sizeMax = 0;
    void this.#follow(this.#queueWatch.signal, {
      range: keys.watchedRange,
      reads: [
        op.get(keys.paused),
        ...[...keys.claimable, { prefix: keys.groupRequests() }].map((range) => firstKeys(range, limit)),
        ...keys.stateRanges('delayed').map((range) => firstKeys(range, limit, { keysOnly: true })),
      ],
      onRead: ([paused = [], ...pages]) => {
        this.#isPaused = paused.length > 0;
        for (const kv of pages.flat()) turns.add(kv);
        turns.restart();
        lastKeys = pages.map((page) => page[limit - 1]?.keyText);
        sizeMax = turns.size + ADDED_PAGES_MAX * LIMITS.pageKeys;
        wake('turnsChanged');
      },
      onChange: ({ keyText, kv }) => {
        if (keyText === keys.paused) {
          this.#isPaused = kv !== null;
          turns.restart();
        } else if (!WAKING_KINDS.has(keys.identify(keyText).kind)) return;
        else if (kv === null) turns.delete(keyText);
        else turns.add(kv);
        if (turns.size <= sizeMax && !lastKeys.includes(keyText)) return wake('turnsChanged');
        this.unwatchQueue();
        wake('queueUnknown');
      },
      onError: () => {
        turns.clear();
        wake('queueUnknown');
      },
    });
  }

  unwatchQueue(): void {
    this.#queueWatch?.abort();
    this.#queueWatch = null;
    this.#turns.clear();
  }

  close(): void {
    this.#closed.abort();
    this.unwatchQueue();
  }

  async #follow(signal: AbortSignal, follower: Follower): Promise<void> {
    const store = this.#store;
    while (!signal.aborted) {
      try {
        const { revision, results } = await store.commit({ success: follower.reads }, { signal });
        if (signal.aborted) return;
        follower.onRead(results.map(keysRead));
        for await (const change of store.watch(follower.range, { revision: revision + 1, signal })) {
          if (!signal.aborted) follower.onChange(change);
        }
      } catch {
        // The watch starts again below.
      }
      if (!signal.aborted) follower.onError();
      await store.clock.wait(RETRY_DELAY_MS, signal).catch(() => {});
    }
  }
}
