/** The watches of a worker. They carry no data: each only tells the loop which read to repeat. */
import type { Change } from '../../../kv/change.ts';
import type { KeyValueStore } from '../../../kv/key-value-store.ts';
import { op } from '../../../kv/operations.ts';
import type { Selection } from '../../../kv/selection.ts';
import type { JobKeys } from '../records/job-keys.ts';

const RETRY_DELAY_MS = 1_000;
/** The kinds of keys whose changes can give an idle worker a job. */
const WAKING_KINDS: ReadonlySet<string> = new Set(['waiting', 'delayed', 'groups']);

/** What may have happened. */
type Wake = (reason: 'workerDied' | 'groupsUnchecked' | 'jobCancelled' | 'queueChanged') => void;

export class WorkerWatches {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #wake: Wake;
  readonly #closed: AbortController = new AbortController();
  #queueWatch: AbortController | null = null;

  /** Starts the watches that last as long as the worker's lease. They have few events. */
  constructor(store: KeyValueStore, keys: JobKeys, worker: string, wake: Wake) {
    this.#store = store;
    this.#keys = keys;
    this.#wake = wake;
    const { signal } = this.#closed;
    void this.#follow(keys.workersRange, signal, (change) => {
      if (keys.isQueue && (change === null || change.keyText === keys.groupsChecked)) wake('groupsUnchecked');
      wake(change === null || change.type === 'delete' ? 'workerDied' : 'queueChanged');
    });
    if (!keys.isQueue) return;
    void this.#follow({ prefix: keys.cancellation(worker) }, signal, (change) => {
      if (change?.type !== 'put') return;
      wake('jobCancelled');
      store.delete(change.key).catch(() => {}); // otherwise the notice ends with the lease
    });
  }

  /** The watch on the jobs is off while there is a backlog, so that a busy worker gets no events. */
  watchQueue(isWanted: boolean): void {
    if (isWanted === (this.#queueWatch !== null)) return;
    this.#queueWatch?.abort();
    this.#queueWatch = isWanted ? new AbortController() : null;
    if (this.#queueWatch === null) return;
    const keys = this.#keys;
    void this.#follow(keys.watchedRange, this.#queueWatch.signal, (change) => {
      const isNewJob = change?.type === 'put' && WAKING_KINDS.has(keys.identify(change.keyText).kind);
      if (change === null || isNewJob || change.keyText === keys.paused) this.#wake('queueChanged');
    });
  }

  close(): void {
    this.#closed.abort();
    this.watchQueue(false);
  }

  /** Calls `onChange` with each change, and with null whenever it may have missed some. */
  async #follow(range: Selection, signal: AbortSignal, onChange: (change: Change | null) => void): Promise<void> {
    const store = this.#store;
    while (!signal.aborted) {
      try {
        const { revision } = await store.commit({ success: [op.count(this.#keys.paused)] }, { signal });
        onChange(null);
        for await (const change of store.watch(range, { revision: revision + 1, signal })) onChange(change);
      } catch {
        if (!signal.aborted) onChange(null); // the loop's own requests meet an error that lasts
      }
      await store.clock.wait(RETRY_DELAY_MS, signal).catch(() => {});
    }
  }
}
