import type { KeyValueStore } from '../../../kv/key-value-store.ts';
import { distinctMicros, wallMicros } from '../../names.ts';
import { appendToGroup } from '../groups.ts';
import { type JobKeys, move, type StateKey, waitingPosition } from '../records/job-keys.ts';
import { withAllAttempts } from '../records/job-record.ts';

/** Puts a failed job at the end of its queue or group. Resolves with false if it has changed. */
export async function retryJob(store: KeyValueStore, keys: JobKeys, job: StateKey): Promise<boolean> {
  const progress = withAllAttempts(job.progress);
  const writes =
    progress.group === undefined
      ? keys.putIndexed('waiting', waitingPosition(wallMicros(store.clock), progress.priority), job.id, progress)
      : appendToGroup(keys, progress.group, job.id, progress, distinctMicros(store.clock));
  return (await store.commit(move(job, writes))).succeeded;
}
