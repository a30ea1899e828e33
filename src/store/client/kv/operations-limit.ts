import type { StoreRequest } from '../../api/command_pb.ts';
import { COMPARE_LIMIT, comparedRanges, mayExceedCompareLimit } from '../../machine/txn/compare-limit.ts';
import { isReadOnly, validate } from '../../machine/validate.ts';

const LIST_LIMITS =
  'the limit is 128 in each list unless --max-txn-ops sets another, and transact() can commit more; ' +
  'a sharded store allows 4096 in all';

/** Describes the limits for which a request may have been refused as `tooManyOperations`. The store does not say which. */
export function describeOperationsLimit(request: StoreRequest | undefined): string {
  const ranges = request === undefined || isReadOnly(request) ? [] : comparedRanges(request);
  if (request === undefined || !mayExceedCompareLimit(ranges)) return LIST_LIMITS;
  const { keys, passes } = COMPARE_LIMIT;
  const compareLimit =
    `its ${ranges.length} range compares may together cover at most ${keys} keys, or ${passes} times all keys if that is more, ` +
    'so compare fewer or smaller ranges';
  if (validate(request) === null) return `${compareLimit}; of compares and operations, ${LIST_LIMITS}`;
  return `${LIST_LIMITS}; and ${compareLimit}`;
}
