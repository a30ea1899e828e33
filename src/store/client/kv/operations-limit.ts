import type { StoreRequest } from '../../api/command_pb.ts';
import type { Compare } from '../../api/kv_pb.ts';
import { FORMAT_11_OPERATIONS_MAX, isLargeTransaction } from '../../api/transaction-size.ts';
import { needsValue } from '../../machine/txn/compare.ts';
import { COMPARE_LIMIT, comparesOf, mayExceedCompareLimit } from '../../machine/txn/compare-limit.ts';
import { isReadOnly, validate } from '../../machine/validate.ts';

const LIST_LIMIT = 'the limit is 128 in each list unless --max-txn-ops sets another, and transact() can commit more';

export const UNFINISHED_UPGRADE_LIMIT: string =
  `a sharded store allows only ${FORMAT_11_OPERATIONS_MAX} compares and operations in all until it has format 12, ` +
  'so finish the upgrade: every member must be running, with 0.11 or later';

/** Describes the limits for which a request may have been refused as `tooManyOperations`. The store does not say which. */
export function describeOperationsLimit(request: StoreRequest | undefined): string {
  const isLarge = request !== undefined && isLargeTransaction(request);
  const listLimits = isLarge ? `${LIST_LIMIT}; ${UNFINISHED_UPGRADE_LIMIT}` : LIST_LIMIT;
  const compares = request === undefined || isReadOnly(request) ? [] : comparesOf(request);
  if (request === undefined || !mayExceedCompareLimit(compares)) return listLimits;
  const compareLimit = describeCompareLimit(compares);
  if (validate(request) === null) return `${compareLimit}; of compares and operations, ${listLimits}`;
  return `${listLimits}; and ${compareLimit}`;
}

/**
 * Describes the limit on the keys that a write's compares may cover.
 * @param compares  the compares of a write for which `mayExceedCompareLimit` is true
 */
export function describeCompareLimit(compares: readonly Compare[]): string {
  const { keys, passes } = COMPARE_LIMIT;
  const limit = `may together cover at most ${keys} keys, or ${passes} times all keys if that is more`;
  const values = compares.filter(({ target }) => needsValue(target)).length;
  if (values > passes)
    return (
      `its ${values} value compares and any others ${limit}, and each KiB of a compared value counts as a key, ` +
      'so compare fewer keys, or their revisions instead of their values'
    );
  const ranges = compares.filter(({ end }) => end.length > 0).length;
  return `its ${ranges} range compares ${limit}, so compare fewer or smaller ranges`;
}
