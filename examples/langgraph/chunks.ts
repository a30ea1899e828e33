/**
 * Stores values of any size as chunks, each named by its hash. A thread stores a chunk only once. So an unchanged value
 * is not stored again, and of a list with new messages, only the end is.
 *
 * A write stores the missing chunks in several requests, and then commits the record that lists them. A crash before
 * that leaves only chunks that no record lists, which the next attempt reuses, and `deleteThread` deletes.
 */
import { createHash } from 'node:crypto';
import type { SerializerProtocol } from '@langchain/langgraph-checkpoint';
import { compare, isCoterieError, type Namespace, op, type Transaction } from 'coterie';
import { chunkKey, threadKey } from './keys.ts';

const CHUNK_BYTES = 64 * 1024;
/** By default, a request may have 1.5 MiB and 128 operations. */
const BATCH_BYTES_MAX = 1024 * 1024;
const BATCH_CHUNKS_MAX = 100;

export interface StoredValue {
  /** The serializer's name for the format. */
  readonly type: string;
  readonly hashes: readonly string[];
}

type Chunk = readonly [key: string, bytes: Uint8Array];

/** Collects the values of one record, and then stores them with it. */
export class ChunkedWrite {
  readonly #store: Namespace;
  readonly #serde: SerializerProtocol;
  readonly #thread: string;
  readonly #chunks = new Map<string, Uint8Array>();

  constructor(store: Namespace, serde: SerializerProtocol, thread: string) {
    this.#store = store;
    this.#serde = serde;
    this.#thread = thread;
  }

  async add(value: unknown): Promise<StoredValue> {
    const [type, serialized] = await this.#serde.dumpsTyped(value);
    // For a Uint8Array, the serializer returns the caller's own bytes, which may change after they are hashed.
    const bytes = Buffer.from(serialized);
    const hashes: string[] = [];
    for (let start = 0; start < bytes.length; start += CHUNK_BYTES) {
      const chunk = bytes.subarray(start, start + CHUNK_BYTES);
      const hash = createHash('sha256').update(chunk).digest('base64url');
      this.#chunks.set(chunkKey(this.#thread, hash), chunk);
      hashes.push(hash);
    }
    return { type, hashes };
  }

  /**
   * Stores the chunks, and then runs `writeRecord` as a transaction. If the thread is deleted meanwhile, some chunks are
   * gone. Each step therefore requires that the thread's key is still the same.
   */
  async commit(writeRecord: (tx: Transaction) => void | Promise<void>): Promise<void> {
    const isSameThread = compare.modRevision(threadKey(this.#thread)).equals(await this.#threadRevision());
    const transact = (body: typeof writeRecord): Promise<void> =>
      this.#store.transact(body, { if: isSameThread }).catch((cause) => {
        if (!isCoterieError(cause, 'conditionFailed')) throw cause;
        throw new Error(`the thread "${this.#thread}" was deleted while it was being saved`, { cause });
      });
    for (const batch of inBatches(await this.#missingChunks(), BATCH_BYTES_MAX)) {
      await transact((tx) => {
        for (const [key, bytes] of batch) tx.put(key, bytes);
      });
    }
    await transact(writeRecord);
  }

  /** Creates the thread's key if it is missing, and returns the revision that created it. */
  async #threadRevision(): Promise<number> {
    const key = threadKey(this.#thread);
    for (;;) {
      const existing = await this.#store.get(key);
      if (existing !== null) return existing.modRevision;
      await this.#store.put(key, '', { ifAbsent: true });
    }
  }

  async #missingChunks(): Promise<Chunk[]> {
    const missing: Chunk[] = [];
    for (const batch of inBatches([...this.#chunks], Number.POSITIVE_INFINITY)) {
      const { results } = await this.#store.commit({ success: batch.map(([key]) => op.count(key)) });
      const exists = results.map((result) => result.type === 'get' && result.count > 0);
      missing.push(...batch.filter((_, at) => !exists[at]));
    }
    return missing;
  }
}

export async function readValue(
  tx: Transaction,
  serde: SerializerProtocol,
  thread: string,
  { type, hashes }: StoredValue,
): Promise<unknown> {
  const read = async (hash: string): Promise<Uint8Array> => {
    const chunk = await tx.get(chunkKey(thread, hash));
    if (chunk === null) throw new Error(`the thread "${thread}" is damaged: its chunk ${hash} is missing`);
    return chunk.value;
  };
  return serde.loadsTyped(type, new Uint8Array(Buffer.concat(await Promise.all(hashes.map(read)))));
}

function* inBatches(chunks: readonly Chunk[], bytesMax: number): Generator<Chunk[]> {
  let batch: Chunk[] = [];
  let bytes = 0;
  for (const chunk of chunks) {
    batch.push(chunk);
    bytes += chunk[1].length;
    if (batch.length < BATCH_CHUNKS_MAX && bytes < bytesMax) continue;
    yield batch;
    batch = [];
    bytes = 0;
  }
  if (batch.length > 0) yield batch;
}
