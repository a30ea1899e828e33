/** The public interface of a transaction. `transact-attempt.ts` implements it. */
import type { Compare } from '../../../api/kv_pb.ts';
import type { Bytes } from '../bytes.ts';
import type { KeyValue } from '../key-value.ts';
import type { PutShape, RangeOptions } from '../operations.ts';
import type { CallOptions, IncrementOptions } from '../options/call-options.ts';
import type { Selection } from '../selection.ts';

export interface TransactOptions extends CallOptions {
  /**
   * Commits only if these conditions hold, as in `{ if: lock.holds }`. Otherwise the call rejects with `conditionFailed`,
   * and is not retried. `undefined` is refused. Default: unconditional.
   */
  readonly if?: Compare | readonly Compare[];
}

export type TransactionRangeOptions = Pick<RangeOptions, 'limit' | 'order' | 'keysOnly' | 'pageSize'>;

/**
 * The reads and writes of one `Store.transact` or `Job.transact` call. Writes are buffered until the body returns. Queues,
 * collections and topics take part through their `in(tx)`, also those of the namespaces inside the transaction's own.
 */
export interface Transaction {
  /**
   * Reads one key, or resolves with null if it does not exist. The transaction sees its own writes; such a key has
   * `modRevision` 0, because it is not committed yet.
   */
  get(key: Bytes): Promise<KeyValue | null>;
  /**
   * Iterates over the selected keys in key order, with the writes that the transaction has made when the iteration
   * starts. The transaction is retried if a key is added, changed or deleted in the part of the range that was read.
   */
  range(keys: Selection, options?: TransactionRangeOptions): AsyncIterable<KeyValue>;
  put(key: Bytes, value: Bytes, options?: Pick<PutShape, 'ttlMs' | 'lease'>): void;
  delete(key: Bytes): void;
  /**
   * Like `Store.increment`: adds `by` (default: 1) to a decimal integer, and resolves with the new value. It reads the key,
   * so a concurrent change to the key is a conflict. If you do not need the new value, use `add`.
   */
  increment(key: Bytes, by?: number, options?: Pick<IncrementOptions, 'ttlMs'>): Promise<number>;
  /**
   * Adds `by` to a decimal integer when the transaction commits. It does not read the key, so transactions that add to one
   * key do not conflict. A missing key counts as 0, and `ttlMs` applies only if the key is created, as for `increment`.
   *
   * If the result would be below `min` or above `max`, nothing is written, and `transact` rejects with `outOfBounds`.
   * On etcd, and if the transaction also reads or writes the key, the results are the same, but the key is read.
   */
  add(
    key: Bytes,
    by: number,
    options?: {
      readonly min?: number | undefined;
      readonly max?: number | undefined;
      readonly ttlMs?: number | undefined;
    },
  ): void;
}
