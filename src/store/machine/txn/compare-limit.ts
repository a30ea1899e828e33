/**
 * Limits the keys that the range compares of one write visit. No other write runs meanwhile, and nested transactions can
 * have tens of thousands of compares.
 *
 * The limit is checked before a write is proposed, against the keys that a replica has then. It is never checked when a
 * write is executed, because a log must replay as it did in the release that wrote it.
 */
import { catchDamage } from '../../../kernel/storage/storage.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import { type Span, spanOf } from '../../api/span.ts';
import type { Versions } from '../mvcc/versions.ts';

/** A write is refused only if its range compares together exceed both `keys`, and `passes` times all keys of a group. */
export const COMPARE_LIMIT = { keys: 4_000_000, passes: 16 } as const;

/** Returns the key range of each range compare, in both branches and in nested transactions. */
export function comparedRanges(request: StoreRequest, into: Span[] = []): Span[] {
  if (request.type !== 'txn') return into;
  for (const compare of request.compares) if (compare.end.length > 0) into.push(spanOf(compare));
  for (const operation of request.success) comparedRanges(operation, into);
  for (const operation of request.failure) comparedRanges(operation, into);
  return into;
}

/** False if the ranges are too few to exceed the limit in any group. */
export function mayExceedCompareLimit(ranges: readonly Span[]): boolean {
  return ranges.length > COMPARE_LIMIT.passes;
}

/** A damaged index refuses nothing. The write's execution then repairs it. */
export function exceedsCompareLimit(ranges: readonly Span[], { index }: Versions): boolean {
  const keysMax = Math.max(COMPARE_LIMIT.keys, COMPARE_LIMIT.passes * index.size);
  if (ranges.length * index.size <= keysMax) return false;
  const exceeds = (): boolean => {
    let keys = 0;
    for (const range of ranges) {
      keys += index.count(range);
      if (keys > keysMax) return true;
    }
    return false;
  };
  return catchDamage(exceeds, () => false);
}
