import { toByteString } from '../../api/byte-string.ts';
import type { Compare, DeleteRequest, PutRequest } from '../../api/kv_pb.ts';
import { includes, type KeyRange, spanOf } from '../../api/span.ts';
import { NO_BYTES } from '../../api/wire.ts';
import { DEFAULT_REQUEST_LIMITS } from '../../machine/validate.ts';
import { type Bytes, toKey } from './bytes.ts';
import type { CallOptions } from './call-options.ts';
import { commitIf } from './commit-if.ts';
import { InvalidArgumentError, RefusedError } from './errors.ts';
import { KeyValue } from './key-value.ts';
import type { KeyValueStore } from './key-value-store.ts';
import { compare, op, type PutShape, wholeNumber } from './operations.ts';
import type { TxnResult } from './results.ts';
import { type Selection, toKeyRange } from './selection.ts';
import { type OwnWrite, RangeRead } from './transact-range.ts';
import type { Transaction, TransactionRangeOptions } from './transaction.ts';
import { type OptionNames, warnOfUnknownOptions } from './unknown-options.ts';

const RANGE_OPTIONS: OptionNames<TransactionRangeOptions> = {
  limit: true,
  order: true,
  keysOnly: true,
  pageSize: true,
};

/**
 * Runs the body with optimistic concurrency control (Kung and Robinson, 1981). All reads see one revision, and the
 * writes commit only if no key that was read has changed since; otherwise the body is retried. A conflict means that
 * another write succeeded, so the system as a whole always makes progress.
 */
export async function transact<R>(
  store: Pick<KeyValueStore, 'commit' | 'range'>,
  body: (transaction: Transaction) => R | PromiseLike<R>,
  options: CallOptions,
): Promise<R> {
  for (;;) {
    const attempt = new Attempt(store, options);
    try {
      const result = await body(attempt);
      if (await attempt.commit()) return result;
    } catch (error) {
      // If the attempt's snapshot was compacted, retry at a newer revision.
      if (!(error instanceof RefusedError && error.code === 'compacted')) throw error;
    }
  }
}

interface TrackedRead {
  readonly key: Uint8Array;
  readonly kv: KeyValue | null;
}

type BufferedWrite = PutRequest | DeleteRequest;

class Attempt implements Transaction {
  readonly #store: Pick<KeyValueStore, 'commit' | 'range'>;
  readonly #options: CallOptions;
  /** Result of the first read. Its revision is the snapshot for all later reads. */
  #first: Promise<TxnResult> | null = null;
  /** The read set and the write set, both indexed by `toByteString(key)`. */
  readonly #reads = new Map<string, TrackedRead>();
  readonly #writes = new Map<string, BufferedWrite>();
  readonly #ranges: RangeRead[] = [];
  /**
   * The error with which a read found the snapshot compacted, or null. Later reads use the latest state, and each then
   * checks that all keys read so far are unchanged, so the body still sees one moment.
   */
  #compacted: RefusedError | null = null;
  #isFinished = false;

  constructor(store: Pick<KeyValueStore, 'commit' | 'range'>, options: CallOptions) {
    this.#store = store;
    this.#options = options;
  }

  async get(key: Bytes): Promise<KeyValue | null> {
    this.#checkOpen();
    const bytes = toKey(key);
    const name = toByteString(bytes);
    const read = this.#reads.get(name) ?? { key: bytes, kv: await this.#read(bytes) };
    this.#reads.set(name, read);
    const compacted = this.#compacted;
    if (compacted !== null && !(await this.#areReadsCurrent())) throw compacted;
    const write = this.#writes.get(name);
    return write === undefined ? read.kv : afterWrite(read.kv, write);
  }

  range(keys: Selection, options: TransactionRangeOptions = {}): AsyncIterable<KeyValue> {
    this.#checkOpen();
    warnOfUnknownOptions('tx.range', options, RANGE_OPTIONS);
    const range = toKeyRange(keys);
    wholeNumber(options.limit, 'limit');
    return { [Symbol.asyncIterator]: () => this.#scan(keys, range, options) };
  }

  put(key: Bytes, value: Bytes, options: Pick<PutShape, 'ttlMs' | 'lease'> = {}): void {
    this.#write(op.put(key, value, options));
  }

  delete(key: Bytes): void {
    this.#write(op.delete(toKey(key)));
  }

  /**
   * Commits the writes. Returns false if a key that was read has changed. A read-only transaction needs no validation,
   * because it read one snapshot.
   */
  async commit(): Promise<boolean> {
    this.#isFinished = true;
    if (this.#writes.size === 0) return true;
    const ranges = this.#ranges.flatMap((range) => range.compares());
    return commitIf(this.#store, [...this.#compares(), ...ranges], [...this.#writes.values()], this.#options);
  }

  /** Returns false also if the reads are too many to check after each one. */
  async #areReadsCurrent(): Promise<boolean> {
    const isFew = this.#reads.size <= DEFAULT_REQUEST_LIMITS.txnOperationsMax;
    return isFew && (await commitIf(this.#store, this.#compares(), [], this.#options));
  }

  #compares(): Compare[] {
    return [...this.#reads.values()].map(({ key, kv }) => compare.modRevision(key).equals(kv?.modRevision ?? 0));
  }

  async *#scan(keys: Selection, range: KeyRange, options: TransactionRangeOptions): AsyncGenerator<KeyValue> {
    this.#checkOpen();
    const { limit = 0, order = 'ascend', keysOnly = false, pageSize } = options;
    const span = spanOf(range);
    const writes = [...this.#writes]
      .filter(([name]) => includes(span, name))
      .map(([name, write]): OwnWrite => {
        const shown = keysOnly && write.type === 'put' ? { ...write, value: NO_BYTES } : write;
        return { name, apply: (stored) => afterWrite(stored, shown) };
      });
    this.#first ??= this.#store.commit({ success: [op.count(range.key)] }, this.#options);
    const { revision } = await this.#first;
    if (this.#compacted !== null) throw this.#compacted;
    const read = new RangeRead(range, revision, order === 'descend');
    this.#ranges.push(read);
    const stored = this.#store.range(keys, {
      ...{ revision, order, keysOnly, signal: this.#options.signal },
      // Each buffered write can hide one stored key.
      limit: limit === 0 ? 0 : limit + writes.length,
      ...(pageSize !== undefined && { pageSize }),
    });
    let count = 0;
    for await (const kv of read.merge(stored, writes)) {
      yield kv;
      this.#checkOpen();
      count += 1;
      if (count === limit) return;
    }
  }

  async #read(key: Uint8Array): Promise<KeyValue | null> {
    const revision = this.#first === null || this.#compacted !== null ? 0 : (await this.#first).revision;
    const reading = this.#store.commit({ success: [op.get(key, { revision })] }, this.#options);
    this.#first ??= reading;
    try {
      const [found] = (await reading).results;
      return found?.type === 'get' ? (found.kvs[0] ?? null) : null;
    } catch (error) {
      // A range may still be reading the snapshot, so an attempt with ranges cannot leave it.
      const isOvertaken = error instanceof RefusedError && error.code === 'compacted' && revision > 0;
      if (!isOvertaken || this.#ranges.length > 0) throw error;
      this.#compacted = error;
      return this.#read(key);
    }
  }

  #write(write: BufferedWrite): void {
    this.#checkOpen();
    this.#writes.set(toByteString(write.key), write);
  }

  #checkOpen(): void {
    if (!this.#isFinished) return;
    throw new InvalidArgumentError(
      'the transaction was used after its body returned: await every tx.get() and finish all writes inside the body',
    );
  }
}

function afterWrite(before: KeyValue | null, write: BufferedWrite): KeyValue | null {
  if (write.type === 'delete') return null;
  const { key, value, lease } = write;
  const { createRevision = 0, version = 0 } = before ?? {};
  return new KeyValue({ key, value, createRevision, version: version + 1, modRevision: 0, lease });
}
