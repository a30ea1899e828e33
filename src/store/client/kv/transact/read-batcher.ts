/**
 * Sends the concurrent reads of a transaction together.
 *
 * A request leaves a few microtasks after its first key was asked for, so a lone read waits for no timer. It waits longer,
 * and takes more keys, while the first request is in flight, which chooses the snapshot, and while `IN_FLIGHT_MAX` are.
 */
import { toByteString } from '../../../api/byte-string.ts';
import { RefusedError } from '../errors.ts';
import { fitsBatch } from '../get-many.ts';

const IN_FLIGHT_MAX = 4;

interface Batch {
  readonly keys: Uint8Array[];
  bytes: number;
  readonly done: Promise<void>;
}

export class ReadBatcher {
  readonly #send: (keys: readonly Uint8Array[]) => Promise<void>;
  /** The outcomes of all batches, in the order of their creation. */
  readonly #outcomes: Promise<void>[] = [];
  /** The batch of each key that is being read, indexed by `toByteString(key)`. */
  readonly #batches = new Map<string, Batch>();
  /** The batch that takes further keys, or null. */
  #open: Batch | null = null;

  /** @param send  reads the keys in one request, and keeps the results */
  constructor(send: (keys: readonly Uint8Array[]) => Promise<void>) {
    this.#send = send;
  }

  /** Resolves once `send` has read all of the keys. */
  async read(keys: readonly Uint8Array[]): Promise<void> {
    const parts = Map.groupBy(keys, (key) => this.#batches.get(toByteString(key)) ?? this.#add(key));
    await Promise.all(Array.from(parts, ([batch, own]) => this.#waitFor(batch, own)));
  }

  /** A read must not fail because of another caller's keys, so it is repeated alone if they may be the cause. */
  async #waitFor(batch: Batch, own: readonly Uint8Array[]): Promise<void> {
    try {
      await batch.done;
    } catch (error) {
      const isShared = own.length < batch.keys.length;
      if (!isShared || !(error instanceof RefusedError) || error.code === 'compacted') throw error;
      await this.#send(own);
    }
  }

  #add(key: Uint8Array): Batch {
    const open = this.#open;
    const batch = open !== null && fitsBatch(open.keys.length, open.bytes, key) ? open : this.#openBatch();
    batch.keys.push(key);
    batch.bytes += key.length;
    this.#batches.set(toByteString(key), batch);
    return batch;
  }

  #openBatch(): Batch {
    const earlier = [this.#outcomes[0], this.#outcomes.at(-IN_FLIGHT_MAX)];
    const batch: Batch = { keys: [], bytes: 0, done: Promise.allSettled(earlier).then(() => this.#sendBatch(batch)) };
    this.#outcomes.push(batch.done);
    this.#open = batch;
    return batch;
  }

  async #sendBatch(batch: Batch): Promise<void> {
    if (this.#open === batch) this.#open = null;
    try {
      await this.#send(batch.keys);
    } finally {
      for (const key of batch.keys) this.#batches.delete(toByteString(key));
    }
  }
}
