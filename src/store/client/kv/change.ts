/** The options and items of a watch. `watch.ts` implements it. */

import type { OptionTypes } from '../../../kernel/options.ts';
import type { KeyValue } from './key-value.ts';
import type { CallOptions } from './options/call-options.ts';

export interface WatchOptions extends CallOptions {
  /**
   * Yields the existing keys first, as puts in key order, and then every change. If the watch falls behind compaction,
   * it reads the keys again and yields the differences as puts and deletes. Cannot be combined with `revision`.
   * Default: false.
   */
  readonly initial?: boolean | undefined;
  /** First revision to deliver, which may be in the past. Default, and for 0: only changes made after the call. */
  readonly revision?: number | undefined;
  /**
   * Resumes after the change that had this `cursor`, in a watch of the same keys and namespace. If the history that it
   * needs is compacted, the watch rejects with `compacted`, also with `initial`. Cannot be combined with `revision`.
   * Default, and for null or '': start as the other options say.
   */
  readonly after?: string | null | undefined;
  /**
   * Includes the key's previous value in each change. If that value is compacted, the watch rejects with `compacted`.
   * With `initial` it reads the keys again instead, as long as they take less than about 8 MiB. Default: false.
   */
  readonly previous?: boolean | undefined;
}

export interface WatchProgressOptions extends WatchOptions {
  /**
   * Also yields a `WatchProgress` at this interval, if the store's revision has advanced. Its cursor keeps a watch of
   * quiet keys resumable, so choose an interval well below `keepHistory`. Default: the watch yields only changes.
   */
  readonly progressIntervalMs: number | undefined;
}

/** Reports that a watch has yielded all changes up to a revision, like a bookmark in Kubernetes. */
export interface WatchProgress {
  readonly type: 'progress';
  readonly revision: number;
  /** Pass this as `after` to resume after that revision. */
  readonly cursor: string;
}

/** An internal watch option that makes the store omit all puts. */
export const DELETES_ONLY: unique symbol = Symbol('deletesOnly');

/** An internal watch option that yields the first progress item even if the store has not reached `revision` yet. */
export const REPORTS_START: unique symbol = Symbol('reportsStart');

/**
 * An internal watch option like `previous`, except that compacted previous values are omitted instead of failing the
 * watch.
 */
export const WANTS_PREVIOUS: unique symbol = Symbol('wantsPrevious');

/** An internal watch option that marks changes for `hasMore`. */
export const MARKS_BATCHES: unique symbol = Symbol('marksBatches');
export const HAS_MORE: unique symbol = Symbol('hasMore');

/** Whether the watch has the next change ready. If not, the watch has yielded all changes of this change's revision. */
export function hasMore(change: Change): boolean {
  return HAS_MORE in change;
}

export const WATCH_OPTIONS: OptionTypes<WatchProgressOptions> = {
  initial: 'boolean',
  revision: 'number',
  after: 'custom',
  previous: 'boolean',
  progressIntervalMs: 'number',
  signal: 'signal',
};

/** A watch event. `kv` is the new key and value after a put, and null after a delete. */
export type Change = {
  readonly key: Uint8Array;
  /** The key decoded as UTF-8. */
  readonly keyText: string;
  /** Revision of the change. Changes made by one transaction share a revision. */
  readonly revision: number;
  /**
   * Pass this as `after` to resume after this change. It is opaque, and safe in a URL or an HTTP header. Every change
   * from a watch has it.
   */
  readonly cursor?: string;
  /** The key before the change. Null if it did not exist, for the initial keys, and without the `previous` option. */
  readonly previous: KeyValue | null;
} & ({ readonly type: 'put'; readonly kv: KeyValue } | { readonly type: 'delete'; readonly kv: null });
