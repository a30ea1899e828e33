import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { op, upperLimit } from '../../../client/kv/operations.ts';
import type { CallOptions } from '../../../client/kv/options/call-options.ts';
import { keysRead } from '../../../client/kv/results.ts';
import { scan } from '../../../client/kv/scan.ts';
import { BatchSize } from '../../batch-size.ts';
import { commitEach, inBatches } from '../batches.ts';
import { LIMITS } from '../limits.ts';
import { isBlank, SMALL_BODY_BYTES_MAX } from '../records/job-body.ts';
import type { JobKeys, JobState } from '../records/job-keys.ts';
import { groupStateKeys } from './group-jobs.ts';
import type { GroupOption } from './group-option.ts';
import { type JobStatus, toStatus } from './job-status.ts';
import { merge } from './merge.ts';

const BATCH_GROWTH = 10;

export interface ListJobsOptions extends GroupOption, CallOptions {
  /** Maximum number of jobs, at least 1. Default: no limit. */
  readonly limit?: number | undefined;
}

export async function* listJobs<T>(
  store: KeyValueStore,
  keys: JobKeys,
  state: JobState,
  { limit, signal }: ListJobsOptions,
  group: string | undefined,
): AsyncGenerator<JobStatus<T>> {
  const options = { signal };
  // The scans have no limit, because a job that is skipped below does not count.
  let remaining = upperLimit(limit, 'limit') || Number.POSITIVE_INFINITY;
  const scans =
    group === undefined
      ? keys.stateRanges(state).map((range) => scan(store, range, options))
      : [groupStateKeys(store, keys, group, state, options)];
  // A blocked job's position starts with its group, so it cannot be compared with the others.
  const positionOf = ({ keyText }: KeyValue): string => {
    const { isBlocked, ownerOrTime } = keys.parse(keyText);
    return isBlocked ? '\uffff' : ownerOrTime;
  };
  const bodyBytes = (kv: KeyValue): number => keys.readLeniently(kv).progress.bodyBytes ?? SMALL_BODY_BYTES_MAX;
  // The batches start small, because a caller may stop after the first jobs, or change the next ones.
  const size = new BatchSize(LIMITS.pageKeys, 1);
  for await (const batch of inBatches(merge(scans, positionOf), () => Math.min(remaining, size.items), bodyBytes)) {
    size.resize(BATCH_GROWTH * size.items);
    const jobs = batch.map((kv) => keys.readLeniently(kv));
    const reads = jobs.map(({ id }) => op.get(keys.body(id)));
    const bodies = (await commitEach(store, reads, options)).map(keysRead);
    for (const [index, job] of jobs.entries()) {
      signal?.throwIfAborted();
      const [body] = bodies[index] ?? [];
      // Skip a job that has finished since its state key was listed, even if a new job has reused its id.
      if (body === undefined || isBlank(body) || body.createRevision > job.revision) continue;
      yield toStatus(job, body);
      remaining -= 1;
      if (remaining === 0) return;
    }
  }
}
