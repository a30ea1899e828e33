import type { StoreRequest } from '../../api/command_pb.ts';
import { COMPARE_LIMIT, comparedRanges, mayExceedCompareLimit } from '../../machine/txn/compare-limit.ts';
import { isReadOnly, validate } from '../../machine/validate.ts';

const SHARDED_LIMIT = 'a sharded store allows 4096 in all';

/** Describes the limit for which a request was probably refused as `tooManyOperations`. The store does not say which. */
export function describeOperationsLimit(request: StoreRequest | undefined): string {
  const ranges =
    request === undefined || isReadOnly(request) || validate(request) !== null ? [] : comparedRanges(request);
  if (!mayExceedCompareLimit(ranges))
    return `the limit is 128 in each list unless --max-txn-ops sets another, and transact() can commit more; ${SHARDED_LIMIT}`;
  const { keys, passes } = COMPARE_LIMIT;
  return (
    `its ${ranges.length} range compares may together cover at most ${keys} keys, or ${passes} times all keys if that is more, ` +
    `so compare fewer or smaller ranges; of compares and operations, ${SHARDED_LIMIT}`
  );
}
