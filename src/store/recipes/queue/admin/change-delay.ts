import { progressFormat } from '../../../api/calls/job-record.ts';
import type { Operation } from '../../../api/kv_pb.ts';
import type { Clock } from '../../../client/kv/clock.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { op } from '../../../client/kv/operations.ts';
import type { CallOptions } from '../../../client/kv/options/call-options.ts';
import type { OpenTransaction } from '../../../client/kv/transact/transact.ts';
import { sortableTimestamp, wallMicros } from '../../names.ts';
import { frontPosition, isUnchanged, type JobKeys, type StateKey, timeMs } from '../records/job-keys.ts';
import { findJob, findJobIn } from './find-job.ts';

/** Whether a job has a due time. A job that is blocked in its group retains its due time until it is admitted. */
export function hasDelay({ state, isBlocked, progress }: StateKey): boolean {
  return state === 'delayed' || (isBlocked && progress.dueMicros !== undefined);
}

/** Returns when a job with a delay is due. Null for any other job, and for a key without a valid time. */
export function dueDate(job: StateKey): Date | null {
  if (!hasDelay(job)) return null;
  const dueMs = job.isBlocked ? (job.progress.dueMicros ?? Number.NaN) / 1_000 : timeMs(job);
  return Number.isNaN(dueMs) ? null : new Date(dueMs);
}

/**
 * Makes a delayed job due in `delayMs`. Resolves with false if the job is not delayed, for example because a worker has
 * already claimed it.
 */
export async function changeDelay(
  store: KeyValueStore,
  keys: JobKeys,
  id: string,
  delayMs: number,
  { signal }: CallOptions,
): Promise<boolean> {
  const calledMicros = wallMicros(store.clock);
  for (;;) {
    const found = await findJob(store, keys, id, { signal }, ['delayed']);
    if (found.type !== 'queued' || !hasDelay(found.stateKey)) return false;
    const success = withDelay(keys, found.stateKey, delayMs, calledMicros);
    if ((await store.commit({ compares: [isUnchanged(found.stateKey)], success }, { signal })).succeeded) return true;
  }
}

/** Like `changeDelay`. Resolves with the write for the transaction, or with null if the job has no delay. */
export async function changingDelayIn(
  transaction: OpenTransaction,
  clock: Clock,
  keys: JobKeys,
  id: string,
  delayMs: number,
): Promise<Operation | null> {
  const calledMicros = wallMicros(clock);
  const job = await findJobIn(transaction, keys, id);
  return job !== null && hasDelay(job) ? op.txn({ success: withDelay(keys, job, delayMs, calledMicros) }) : null;
}

/**
 * Returns the writes that change a job's due time. Workers of every release watch these keys, so the writes also wake
 * them.
 * @param calledMicros  the time from which the delay counts, taken before the reads so that a slow store does not add
 * to it
 */
function withDelay(keys: JobKeys, job: StateKey, delayMs: number, calledMicros: number): Operation[] {
  const { key, id, progress } = job;
  const dueMicros = calledMicros + 1_000 * delayMs;
  // Update the key in place, because its create revision is the job's position in its group.
  if (job.isBlocked)
    return [op.put(key, progressFormat.write({ ...progress, dueMicros: delayMs === 0 ? undefined : dueMicros }))];
  const time = sortableTimestamp(dueMicros);
  if (delayMs === 0) {
    // Straight to `waiting/`, because a worker whose clock is behind would not find the job due yet.
    const position = frontPosition(time, progress.priority);
    return [op.delete(key), ...keys.putIndexed('waiting', position, id, { ...progress, isPostponed: undefined })];
  }
  // Write nothing if the due time is unchanged, because a transaction cannot both delete and put one key.
  return time === job.ownerOrTime ? [] : [op.delete(key), ...keys.putIndexed('delayed', time, id, progress)];
}
