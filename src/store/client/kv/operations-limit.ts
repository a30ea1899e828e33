import type { StoreRequest } from '../../api/command_pb.ts';
import type { Compare } from '../../api/kv_pb.ts';
import { needsValue } from '../../machine/txn/compare.ts';
import { COMPARE_LIMIT, comparesOf, mayExceedCompareLimit } from '../../machine/txn/compare-limit.ts';
import { isReadOnly, validate } from '../../machine/validate.ts';

const LIST_LIMITS =
  'the limit is 128 in each list unless --max-txn-ops sets another, and transact() can commit more; ' +
  'a sharded store allows 4096 in all';

/** Describes the limits for which a request may have been refused as `tooManyOperations`. The store does not say which. */
export function describeOperationsLimit(request: StoreRequest | undefined): string {
  const compares = request === undefined || isReadOnly(request) ? [] : comparesOf(request);
  if (request === undefined || !mayExceedCompareLimit(compares)) return LIST_LIMITS;
  const compareLimit = describeCompareLimit(compares);
  if (validate(request) === null) return `${compareLimit}; of compares and operations, ${LIST_LIMITS}`;
  return `${LIST_LIMITS}; and ${compareLimit}`;
}

/** @param compares  those of a write that `mayExceedCompareLimit` */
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
