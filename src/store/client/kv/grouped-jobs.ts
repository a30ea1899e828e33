/**
 * Explains a "request too large" error by the grouped jobs in the request, which are far larger than their values
 * suggest.
 */
import { toByteString } from '../../api/byte-string.ts';
import type { Operation } from '../../api/kv_pb.ts';

/** Matches a key below `blocked()` of any queue, also in a namespace. See `api/queue-keys.ts`. */
const BLOCKED_JOB = /queue\/[^/]+\/x\/blocked\//;

/** Returns a sentence to append to the error, or the empty string if the writes add no job with a group. */
export function describeGroupedJobs(writes: readonly Operation[]): string {
  const count = countGroupedJobs(writes);
  if (count === 0) return '';
  const cost = 'about 3 kB besides its value, more with a long group name, and about 25 compares and operations';
  return `. The request adds ${count === 1 ? 'a job with a group, which takes' : `${count} jobs with a group, and each takes`} ${cost}`;
}

/**
 * Counts grouped jobs in the `success` branches only, because a job's failure branches put the same job into other
 * lanes of its group.
 */
function countGroupedJobs(writes: readonly Operation[]): number {
  let count = 0;
  for (const write of writes) {
    if (write.type === 'txn') count += countGroupedJobs(write.success);
    else if (write.type === 'put' && BLOCKED_JOB.test(toByteString(write.key))) count += 1;
  }
  return count;
}
