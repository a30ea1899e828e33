import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { upperLimit } from '../../../client/kv/operations.ts';
import type { CallOptions } from '../../../client/kv/options/call-options.ts';
import { scan } from '../../../client/kv/scan.ts';
import { isBlank } from '../records/job-body.ts';
import type { JobKeys, JobState } from '../records/job-keys.ts';
import { groupStateKeys } from './group-jobs.ts';
import type { GroupOption } from './group-option.ts';
import { type JobStatus, toStatus } from './job-status.ts';
import { merge } from './merge.ts';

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
  for await (const kv of merge(scans, positionOf)) {
    const stateKey = keys.readLeniently(kv);
    const body = await store.get(keys.body(stateKey.id), options);
    // The job may have ended since its state key was listed, and a new job may have its id.
    if (body === null || isBlank(body) || body.createRevision > kv.modRevision) continue;
    yield toStatus(stateKey, body);
    remaining -= 1;
    if (remaining === 0) return;
  }
}
