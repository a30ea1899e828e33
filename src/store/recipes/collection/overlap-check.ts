/** Keeps the calls of a collection away from the keys of everything else that its client uses. */
import type { InvalidArgumentError } from '../../client/kv/errors.ts';
import type { Selection } from '../../client/kv/selection.ts';
import type { BulkTarget } from './bulk.ts';
import type { IndexLayout } from './indexes/layout.ts';

export interface OverlapCheck {
  /**
   * @param put  null for a delete
   * @throws InvalidArgumentError if the write would bypass the indexes of another collection
   */
  checkWrite(key: string, put: { readonly json: unknown } | null): void;
  /** Returns the error of a bulk call on these keys of the store, or null if they belong to the collection alone. */
  bulkError(keys: Selection): InvalidArgumentError | null;
}

/** Registers a collection with these declared indexes in its client. */
export type RegisterCollection = (indexes: readonly IndexLayout[]) => OverlapCheck;

/** For the CLI and the console, which find the owner of a key in the stored definitions. */
export const NO_OVERLAP_CHECK: OverlapCheck = { checkWrite() {}, bulkError: () => null };

export function checkBulk(overlaps: OverlapCheck, keys: Selection): void {
  const error = overlaps.bulkError(keys);
  if (error !== null) throw error;
}

/** Makes a bulk call by key check its range before it changes an entry. */
export function checkedByKey(overlaps: OverlapCheck, target: BulkTarget): BulkTarget {
  return {
    ...target,
    async *entryKeys(keys, options) {
      checkBulk(overlaps, keys);
      yield* target.entryKeys(keys, options);
    },
  };
}

/** A range of an index can name any entry. So if the collection overlaps anything, the call reads its rows twice. */
export function checkedByIndex(overlaps: OverlapCheck, prefix: string, target: BulkTarget): BulkTarget {
  return {
    ...target,
    async *entryKeys(rows, options) {
      if (overlaps.bulkError({ prefix }) !== null) {
        for await (const key of target.entryKeys(rows, options)) checkBulk(overlaps, { key });
      }
      yield* target.entryKeys(rows, options);
    },
  };
}
