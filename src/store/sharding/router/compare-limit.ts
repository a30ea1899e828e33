/** A router's side of the limit on range compares (`machine/txn/compare-limit.ts`). Each shard's leader counts its keys. */
import { FIRST_FORMAT } from '../../../kernel/format-gates.ts';
import type { StoreRequest } from '../../api/command_pb.ts';
import { clip } from '../../api/shard.ts';
import { comparedRanges, mayExceedCompareLimit } from '../../machine/txn/compare-limit.ts';
import type { QueryReplies } from '../messages.ts';
import { type Effect, sendQuery, type TaskContext } from './task.ts';

/** Returns a query for each shard in which the write may exceed the limit. Almost all writes need none. */
export function compareLimitQueries(
  { map, clusterFormat }: TaskContext,
  request: StoreRequest,
): Effect<QueryReplies['credit']>[] {
  const ranges = comparedRanges(request);
  if (!mayExceedCompareLimit(ranges) || clusterFormat < FIRST_FORMAT.writeThrottle) return [];
  return map.shards.flatMap((shard) => {
    const compared = ranges.flatMap((range) => clip(range, shard) ?? []);
    if (!mayExceedCompareLimit(compared)) return [];
    return sendQuery(shard.group, { type: 'credit', epoch: shard.epoch, bytes: 0, compared });
  });
}
