/** The public types of `deleteMany` and `updateMany`. */
import type { CallOptions } from '../../client/kv/options/call-options.ts';
import type { InvalidEntryOptions } from './entry-codec.ts';
import type { UpdateOptions } from './write-options.ts';

export interface BulkOptions extends CallOptions {
  /** Allows a query that selects every entry, which is otherwise refused. Default: false. */
  readonly all?: boolean | undefined;
  /** Limits the rate, and makes the batches smaller, so that other requests stay quick. Default: unlimited. */
  readonly entriesPerSecond?: number | undefined;
  /** Called, and awaited, after each batch, with the numbers of matching and of changed entries so far. */
  readonly onProgress?: ((progress: { readonly matched: number; readonly changed: number }) => unknown) | undefined;
}

export interface BulkFilterOptions<T> {
  /**
   * Selects the entries for which the function returns, or resolves with, true. Any other truthy result is an error,
   * and so is `filter: undefined`. It is called again in each batch's transaction, so it must have no side effects. An
   * entry that fails the schema never matches.
   */
  readonly filter?: (value: T, key: string) => boolean | undefined | PromiseLike<boolean | undefined>;
}

export type BulkUpdateOptions = BulkOptions & InvalidEntryOptions & Pick<UpdateOptions, 'repair'>;

/**
 * Changes the entries that match a query, in batches. Each batch is a transaction, and the call as a whole is not: after
 * an error or an abort, the earlier batches stay. An entry is changed only if it still matches in its batch.
 */
export interface BulkWriter<Input, Output, Query> {
  /**
   * Deletes the matching entries, and resolves with their number. Without a filter, it also deletes entries that fail
   * the schema.
   */
  deleteMany(query: Query & BulkOptions & BulkFilterOptions<Output>): Promise<number>;
  /**
   * Like `update` for each matching entry, except that the entry keeps its TTL or lease. Resolves with the number of
   * entries whose stored value has changed. Make `change` idempotent, so that an interrupted call can be repeated.
   */
  updateMany(
    query: Query & BulkOptions & BulkFilterOptions<Output> & InvalidEntryOptions & Pick<UpdateOptions, 'repair'>,
    change: (value: Output, key: string) => Input | Promise<Input>,
  ): Promise<number>;
}
