import { withAllAttempts } from '../../../api/calls/job-record.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { compare } from '../../../client/kv/operations.ts';
import { distinctMicros, wallMicros } from '../../names.ts';
import { isDebounceGroup } from '../records/debounce-keys.ts';
import { appendToGroup } from '../records/groups.ts';
import { type JobKeys, move, type StateKey, waitingPosition } from '../records/job-keys.ts';
import type { JobOutcomes } from '../records/job-outcomes.ts';
import { discardJob } from './remove-job.ts';

/**
 * Puts a failed job at the end of its queue or group. Resolves with false if it has changed, or if its debounce key has a
 * newer value. Such a job must not run again, and is discarded.
 */
export async function retryJob(
  store: KeyValueStore,
  keys: JobKeys,
  outcomes: JobOutcomes,
  job: StateKey,
): Promise<boolean> {
  const progress = withAllAttempts(job.progress);
  const writes =
    progress.group === undefined
      ? keys.putIndexed('waiting', waitingPosition(wallMicros(store.clock), progress.priority), job.id, progress)
      : appendToGroup(keys, progress.group, job.id, progress, distinctMicros(store.clock));
  if (!isDebounceGroup(progress.group)) return (await store.commit(move(job, writes))).succeeded;
  const isLatest = compare.version(keys.outcome(job.id)).equals(0);
  if ((await store.commit(move(job, writes, isLatest))).succeeded) return true;
  await discardJob(store, keys, outcomes, job);
  return false;
}
