/** Prevents a collection's calls from changing keys that belong to other collections or recipes of the same client. */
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
  /** Returns the error for a bulk call on these store keys, or null if they belong only to this collection. */
  bulkError(keys: Selection): InvalidArgumentError | null;
}

/** Registers a collection with these declared indexes in its client. */
export type RegisterCollection = (indexes: readonly IndexLayout[]) => OverlapCheck;

/** Disables the check. For the CLI and the console, which find the owner of a key from the stored index definitions. */
export const NO_OVERLAP_CHECK: OverlapCheck = { checkWrite() {}, bulkError: () => null };

export function checkBulk(overlaps: OverlapCheck, keys: Selection): void {
  const error = overlaps.bulkError(keys);
  if (error !== null) throw error;
}

/** Wraps a key-range bulk target, so that the range is checked for overlaps before any entry is changed. */
export function checkedByKey(overlaps: OverlapCheck, target: BulkTarget): BulkTarget {
  return {
    ...target,
    async *entryKeys(keys, options) {
      checkBulk(overlaps, keys);
      yield* target.entryKeys(keys, options);
    },
  };
}

/**
 * Wraps an index bulk target with an overlap check. An index range can point to any entry, so if the collection
 * overlaps anything, the rows are read twice: to check, then to write.
 */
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
