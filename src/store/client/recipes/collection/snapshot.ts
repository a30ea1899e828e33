/** Reads at one revision, with the calls of a transaction, so that each query is written once for both. */
import { assert } from '../../../../kernel/assert.ts';
import { compareBytes } from '../../../api/byte-string.ts';
import { isUnbounded, successor } from '../../../api/span.ts';
import type { Bytes } from '../../kv/bytes.ts';
import { RefusedError } from '../../kv/errors.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import type { KeyValueStore } from '../../kv/key-value-store.ts';
import { compare, op, wholeNumber } from '../../kv/operations.ts';
import { type CallOptions, GET_OPTIONS, type GetOptions, type ReadOptions } from '../../kv/options/call-options.ts';
import { keysRead, type OperationResult } from '../../kv/results.ts';
import { type Selection, toKeyRange } from '../../kv/selection.ts';
import type { OpenTransaction } from '../../kv/transact/transact.ts';
import type { TransactionRangeOptions } from '../../kv/transact/transaction.ts';

export type Reader = Pick<OpenTransaction, 'getMany' | 'range'>;

interface CountResult {
  readonly count: number;
  /** The first key of each of `beside`, or null if it has none. */
  readonly found: readonly (KeyValue | null)[];
}

export interface CountingReader extends Reader {
  /** @param beside  keys or ranges. A snapshot reads the first key of each in the same request */
  count(keys: Selection, beside?: readonly (string | Selection)[]): Promise<CountResult>;
  /**
   * Counts the keys without reading them. Resolves with null if one has a lease, or if that cannot be checked.
   * @param except  keys of the range, in ascending order, that may have a lease. They are `found` without their values
   */
  countIfNoLease(keys: Selection, except: readonly Uint8Array[]): Promise<CountResult | null>;
}

/** Keys per request, when they are read without their values to count them. */
export const COUNTED_PAGE_SIZE = 4_096;

/** Where queries run: on snapshots of a store, or in one transaction. */
export interface ReadScope {
  /** The options that it takes besides those of the query. */
  readonly optionNames: Readonly<Record<string, true>>;
  /** Returns a reader for an iteration. If its first read is a range, that must be its only read. */
  open(options: GetOptions): Promise<Reader>;
  /** Runs a query, possibly more than once. */
  run<R>(options: GetOptions, query: (reader: CountingReader) => Promise<R>): Promise<R>;
}

export function snapshotsOf(store: KeyValueStore): ReadScope {
  return {
    optionNames: GET_OPTIONS,
    open: async (options) => new Snapshot(store, options).forIteration(),
    async run(options, query) {
      for (;;) {
        try {
          return await query(new Snapshot(store, options));
        } catch (error) {
          if (options.revision || !(error instanceof RefusedError)) throw error;
          const isMemberBehind = error.code === 'futureRevision' && options.consistency === 'stale';
          if (error.code !== 'compacted' && !isMemberBehind) throw error;
        }
      }
    },
  };
}

/** A transaction must read the keys that it counts, to notice a later change. */
export function countingByReading(reader: Reader): CountingReader {
  const firstOf = async (keys: string | Selection): Promise<KeyValue | null> => {
    if (typeof keys === 'string') return (await reader.getMany([keys]))[0] ?? null;
    for await (const kv of reader.range(keys, { limit: 1 })) return kv;
    return null;
  };
  return {
    ...reader,
    async count(keys, beside = []) {
      const found = await Promise.all(beside.map(firstOf));
      let count = 0;
      for await (const _ of reader.range(keys, { keysOnly: true, pageSize: COUNTED_PAGE_SIZE })) count += 1;
      return { count, found };
    },
    countIfNoLease: async () => null,
  };
}

/** Returns the last key that a range read yields, or null if it yields none. */
export function lastKeyRead(
  store: KeyValueStore,
  keys: Selection,
  { signal, ...shape }: TransactionRangeOptions & CallOptions,
): Promise<Uint8Array | null> {
  return snapshotsOf(store).run({ signal }, async (reader) => {
    let last: Uint8Array | null = null;
    for await (const { key } of reader.range(keys, { ...shape, keysOnly: true })) last = key;
    return last;
  });
}

/** The first read chooses the revision. It must fit one request, and end before the next read starts. */
class Snapshot implements CountingReader {
  readonly #store: KeyValueStore;
  readonly #options: ReadOptions;
  /** 0 until it is chosen. */
  #revision: number;

  constructor(store: KeyValueStore, { revision, consistency = 'linearizable', signal }: GetOptions) {
    this.#store = store;
    this.#options = { consistency, signal };
    this.#revision = wholeNumber(revision, 'revision');
  }

  async getMany(keys: readonly Bytes[]): Promise<(KeyValue | null)[]> {
    if (keys.length === 0) return [];
    if (this.#revision > 0) return this.#store.getMany(keys, { ...this.#options, revision: this.#revision });
    const { revision, results } = await this.#store.commit({ success: keys.map((key) => op.get(key)) }, this.#options);
    this.#revision = revision;
    return results.map((result) => keysRead(result)[0] ?? null);
  }

  async *range(keys: Selection, options: TransactionRangeOptions = {}): AsyncGenerator<KeyValue> {
    // Without a revision, `store.range` would count the whole range.
    if (this.#revision === 0) await this.getMany([toKeyRange(keys).key]);
    yield* this.#range(keys, options);
  }

  async count(keys: Selection, beside: readonly (string | Selection)[] = []): Promise<CountResult> {
    const reads = [op.count(keys), ...beside.map((each) => op.get(each, { limit: 1 }))];
    const success = reads.map((read) => ({ ...read, revision: this.#revision }));
    const { revision, results } = await this.#store.commit({ success }, this.#options);
    this.#revision ||= revision;
    return toCountResult(results);
  }

  async countIfNoLease(keys: Selection, except: readonly Uint8Array[]): Promise<CountResult | null> {
    // A compare sees only the latest revision.
    if (this.#revision > 0) return null;
    const compares = rangesAround(keys, except).map((range) => compare.lease(range).equals(0n));
    const success = [op.count(keys), ...except.map((key) => op.get(key, { keysOnly: true }))];
    const { revision, succeeded, results } = await this.#store.commit({ compares, success }, this.#options);
    this.#revision = revision;
    return succeeded ? toCountResult(results) : null;
  }

  /** Lets `store.range` choose the revision of a first read, because it can then outlast a compaction. */
  forIteration(): Reader {
    return { getMany: (keys) => this.getMany(keys), range: (keys, options) => this.#range(keys, options) };
  }

  #range(keys: Selection, options: TransactionRangeOptions = {}): AsyncIterable<KeyValue> {
    return this.#store.range(keys, { ...options, ...this.#options, revision: this.#revision });
  }
}

function toCountResult([counted, ...others]: readonly OperationResult[]): CountResult {
  assert(counted?.type === 'get', 'a count has the result of a read');
  return { count: counted.count, found: others.map((result) => keysRead(result)[0] ?? null) };
}

/** Returns the parts of a range that remain without the keys `except`, which are in ascending order. */
function rangesAround(keys: Selection, except: readonly Uint8Array[]): Selection[] {
  const { key, end } = toKeyRange(keys);
  const starts = [key, ...except.map(successor)];
  return starts.flatMap((from, at): Selection[] => {
    const to = except[at] ?? (isUnbounded(end) ? null : end);
    if (to === null) return [{ from }];
    return compareBytes(from, to) < 0 ? [{ from, to }] : [];
  });
}
