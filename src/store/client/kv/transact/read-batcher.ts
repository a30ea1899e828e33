/**
 * Batches the concurrent reads of a transaction.
 *
 * A batch is sent a few microtasks after its first key was requested, so a single read waits for no timer. A batch
 * waits longer, and collects more keys, while the first request, which fixes the snapshot, or `IN_FLIGHT_MAX` requests
 * are in flight.
 */
import { toByteString } from '../../../api/byte-string.ts';
import { type Bytes, toKey } from '../bytes.ts';
import { RefusedError } from '../errors.ts';
import { fitsBatch } from '../get-many.ts';

const IN_FLIGHT_MAX = 4;
const PRINTABLE_ASCII = /^[ -~]+$/;

export interface NamedKey<Key = Uint8Array> {
  readonly key: Key;
  /** The key as a byte string. */
  readonly name: string;
}

interface Batch {
  readonly keys: NamedKey[];
  bytes: number;
  readonly done: Promise<void>;
}

export class ReadBatcher {
  readonly #send: (keys: readonly NamedKey[]) => Promise<void>;
  /** The outcomes of all batches, in the order of their creation. */
  readonly #outcomes: Promise<void>[] = [];
  /** The batch of each key that is being read, by its name. */
  readonly #batches = new Map<string, Batch>();
  /** The batch that still accepts keys, or null. */
  #open: Batch | null = null;

  /** @param send  reads the keys in one request, and stores the results */
  constructor(send: (keys: readonly NamedKey[]) => Promise<void>) {
    this.#send = send;
  }

  /** Resolves once `send` has read all of the keys. */
  read(keys: readonly NamedKey<Bytes>[]): Promise<unknown> {
    const batches = keys.map((key) => this.#batches.get(key.name) ?? this.#add(encoded(key)));
    const [first] = batches;
    if (first !== undefined && batches.every((batch) => batch === first)) return this.#waitFor(first, keys);
    const parts = Map.groupBy(keys, (_, at) => batches[at]);
    return Promise.all(Array.from(parts, ([batch, own]) => batch && this.#waitFor(batch, own)));
  }

  /**
   * Waits for a batch. If the batch was rejected, possibly because of another caller's keys, retries this caller's keys
   * alone.
   */
  async #waitFor(batch: Batch, own: readonly NamedKey<Bytes>[]): Promise<void> {
    try {
      await batch.done;
    } catch (error) {
      const isShared = own.length < batch.keys.length;
      if (!isShared || !(error instanceof RefusedError) || error.code === 'compacted') throw error;
      await this.#send(own.map(encoded));
    }
  }

  #add(named: NamedKey): Batch {
    const { key, name } = named;
    const open = this.#open;
    const batch = open !== null && fitsBatch(open.keys.length, open.bytes, key) ? open : this.#openBatch();
    batch.keys.push(named);
    batch.bytes += key.length;
    this.#batches.set(name, batch);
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
      for (const { name } of batch.keys) this.#batches.delete(name);
    }
  }
}

/** Validates a key. ASCII text is its own byte string, so it is encoded only if it has to be fetched. */
export function toNamedKey(given: Bytes): NamedKey<Bytes> {
  if (typeof given === 'string' && PRINTABLE_ASCII.test(given)) return { key: given, name: given };
  const key = toKey(given);
  return { key, name: toByteString(key) };
}

function encoded({ key, name }: NamedKey<Bytes>): NamedKey {
  return { key: toKey(key), name };
}
