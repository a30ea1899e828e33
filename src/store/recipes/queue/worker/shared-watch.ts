/**
 * A copy of a range of keys, which one watch keeps current for all workers of one `Store` or namespace object.
 *
 * The copy is read once, and each event is parsed once. It moves from one whole revision to another, so it always shows
 * what a read at that revision would have shown. A subscriber starts from the copy as it is, and then gets every later
 * change. So one that joins a running watch sends no request, and misses nothing. The watch ends with its last subscriber.
 */
import type { RangeRequest } from '../../../api/kv_pb.ts';
import { type Change, hasMore, MARKS_BATCHES } from '../../../client/kv/change.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { keysRead } from '../../../client/kv/results.ts';

const RETRY_DELAY_MS = 1_000;

export interface WatchedRange<Entry> {
  readonly range: { readonly from: string; readonly to: string };
  /** Read the keys with which the copy starts. */
  readonly reads: readonly RangeRequest[];
  /** The copy overflows when it has gained more keys than this. */
  readonly addedKeysMax: number;
  /** Returns null for a key that the copy leaves out. */
  parse(key: string, kv: KeyValue): Entry | null;
}

export interface Copy<Entry> {
  readonly revision: number;
  /** By key, in the order of the reads and then of creation. */
  readonly entries: ReadonlyMap<string, Entry>;
}

/** A key with its new entry, or with null if it was deleted. */
export type EntryChange<Entry> = readonly [key: string, entry: Entry | null];

/** If a method throws, all subscribers are treated as if the watch had failed. */
export interface Subscriber<Entry> {
  /** Called at the start, and whenever changes may have been missed. */
  onCopy(copy: Copy<Entry>): void;
  /** @param copy  includes the changes */
  onChanges(changes: readonly EntryChange<Entry>[], copy: Copy<Entry>): void;
  /**
   * Changes are being missed until the next `onCopy`.
   * @param error  what has ended the watch, if anything has
   */
  onError(error?: unknown): void;
  /** Ends the subscription, because the copy has too many keys, or needs those beyond the limit of a read. */
  onOverflow?(): void;
}

/** The running watches with one type of entry. Different store objects share nothing, and so neither do namespaces. */
export class SharedWatches<Entry> {
  /** The inner maps are by the start of the range. */
  readonly #byStore: WeakMap<KeyValueStore, Map<string, SharedWatch<Entry>>> = new WeakMap();

  /** Returns a function that ends the subscription. It may call `onCopy` before it returns. */
  subscribe(store: KeyValueStore, watched: WatchedRange<Entry>, subscriber: Subscriber<Entry>): () => void {
    const watches = this.#byStore.get(store) ?? new Map<string, SharedWatch<Entry>>();
    this.#byStore.set(store, watches);
    const { from } = watched.range;
    const watch = watches.get(from) ?? new SharedWatch(store, watched, () => watches.delete(from));
    watches.set(from, watch);
    watch.add(subscriber);
    return () => watch.remove(subscriber);
  }

  /** Replaces the watch of a range, if there is one, and reads its copy again. */
  restart(store: KeyValueStore, { from }: WatchedRange<Entry>['range']): void {
    this.#byStore.get(store)?.get(from)?.restart();
  }
}

class SharedWatch<Entry> {
  readonly #store: KeyValueStore;
  readonly #watched: WatchedRange<Entry>;
  readonly #subscribers: Set<Subscriber<Entry>> = new Set();
  readonly #onEnded: () => void;
  /** Aborts when the watch ends or is restarted. */
  #running: AbortController = new AbortController();
  /** Null until the range has been read, and again after an error. */
  #copy: Copy<Entry> | null = null;

  constructor(store: KeyValueStore, watched: WatchedRange<Entry>, onEnded: () => void) {
    this.#store = store;
    this.#watched = watched;
    this.#onEnded = onEnded;
    void this.#run(this.#running.signal);
  }

  add(subscriber: Subscriber<Entry>): void {
    this.#subscribers.add(subscriber);
    if (this.#copy !== null) subscriber.onCopy(this.#copy);
  }

  remove(subscriber: Subscriber<Entry>): void {
    this.#subscribers.delete(subscriber);
    if (this.#subscribers.size === 0) this.#end();
  }

  restart(): void {
    if (this.#copy === null) return; // it is starting anyway
    this.#running.abort();
    this.#running = new AbortController();
    this.#dropCopy();
    void this.#run(this.#running.signal);
  }

  async #run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const error = await this.#follow(signal).catch((error: unknown) => error); // the watch starts again below
      if (signal.aborted) return;
      this.#dropCopy(error);
      await this.#store.clock.wait(RETRY_DELAY_MS, signal).catch(() => {});
    }
  }

  async #follow(signal: AbortSignal): Promise<void> {
    const { range, reads, addedKeysMax } = this.#watched;
    const { revision, results } = await this.#store.commit({ success: reads }, { signal });
    if (signal.aborted) return;
    const pages = results.map(keysRead);
    const entries = new Map<string, Entry>();
    const found = pages.flat().map((kv) => ({ keyText: kv.keyText, kv }));
    this.#apply(entries, found);
    const sizeMax = entries.size + addedKeysMax;
    const lastKeys = reads.map(({ limit }, index) => pages[index]?.[limit - 1]?.keyText);
    this.#copy = { revision, entries };
    for (const subscriber of this.#subscribers) subscriber.onCopy(this.#copy);

    const batch: Change[] = [];
    const options = { revision: revision + 1, signal, [MARKS_BATCHES]: true };
    for await (const change of this.#store.watch(range, options)) {
      if (signal.aborted) return;
      batch.push(change);
      if (entries.size + batch.length > sizeMax || lastKeys.includes(change.keyText)) return this.#overflow();
      if (hasMore(change)) continue;
      const changes = this.#apply(entries, batch.splice(0));
      this.#copy = { revision: change.revision, entries };
      if (changes.length > 0) for (const subscriber of this.#subscribers) subscriber.onChanges(changes, this.#copy);
    }
  }

  /** Returns what has changed in `entries`. */
  #apply(entries: Map<string, Entry>, batch: readonly Pick<Change, 'keyText' | 'kv'>[]): EntryChange<Entry>[] {
    const changes: EntryChange<Entry>[] = [];
    for (const { keyText, kv } of batch) {
      const entry = kv && this.#watched.parse(keyText, kv);
      if (entry !== null) entries.set(keyText, entry);
      else if (!entries.delete(keyText)) continue;
      changes.push([keyText, entry]);
    }
    return changes;
  }

  #dropCopy(error?: unknown): void {
    this.#copy = null;
    for (const subscriber of this.#subscribers) subscriber.onError(error);
  }

  #overflow(): void {
    this.#end();
    for (const subscriber of this.#subscribers) subscriber.onOverflow?.();
  }

  #end(): void {
    if (this.#running.signal.aborted) return; // a new watch of the range may be running by now
    this.#running.abort();
    this.#onEnded();
  }
}
