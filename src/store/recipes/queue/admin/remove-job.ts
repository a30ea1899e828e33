/** Cancels and discards jobs. Outside a user's transaction both work on a full store, because they are how an operator makes space. */

import type { Operation } from '../../../api/kv_pb.ts';
import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { compare, op, type Txn } from '../../../client/kv/operations.ts';
import type { CallOptions } from '../../../client/kv/options/call-options.ts';
import type { OpenTransaction } from '../../../client/kv/transact/transact.ts';
import { BatchSize } from '../../batch-size.ts';
import { leaveGroup } from '../records/groups.ts';
import { hasNotMoved, type JobKeys, type StateKey } from '../records/job-keys.ts';
import type { JobOutcomes } from '../records/job-outcomes.ts';
import { isLeaseGone, isStoreFull } from '../worker/worker-errors.ts';
import { findJob, findJobIn, peekKey } from './find-job.ts';

/** Removes a job that has not completed or failed. Deleting its state key fences the worker that runs it. */
export async function cancelJob(
  store: KeyValueStore,
  keys: JobKeys,
  outcomes: JobOutcomes,
  id: string,
  { signal }: CallOptions,
): Promise<boolean> {
  for (;;) {
    const found = await findJob(store, keys, id, { signal });
    if (found.type !== 'queued' || found.stateKey.state === 'failed') return false;
    const job = found.stateKey;
    const worker = job.state === 'active' ? await store.get(keys.worker(job.ownerOrTime), { signal }) : null;
    const writes = cancellation(keys, outcomes, job, worker);
    try {
      if (await remove(store, keys, job, writes, { signal })) return true;
    } catch (error) {
      if (worker === null || !isLeaseGone(error)) throw error;
    }
  }
}

/** Like `cancelJob`. Resolves with the write for the transaction, or with null if there is no job to cancel. */
export async function cancellingIn(
  transaction: OpenTransaction,
  keys: JobKeys,
  outcomes: JobOutcomes,
  id: string,
): Promise<Operation | null> {
  const job = await findJobIn(transaction, keys, id);
  if (job === null || job.state === 'failed') return null;
  const worker = job.state === 'active' ? await peekKey(transaction, keys.worker(job.ownerOrTime)) : null;
  // The cancellation notice is attached to the worker's lease. Depend on the worker's key, so that an expired lease
  // causes a retry instead of an error.
  if (worker !== null) transaction.dependOn(compare.version(worker.key).greaterThan(0));
  return op.txn(removal(keys, job, cancellation(keys, outcomes, job, worker)));
}

/**
 * Returns what a cancellation writes besides deleting the job's keys.
 * @param worker  the key of the live worker that holds the job, which gets a notice, or null
 */
function cancellation(keys: JobKeys, outcomes: JobOutcomes, job: StateKey, worker: KeyValue | null): Operation[] {
  const writes = [outcomes.put(job, { state: 'cancelled' }), ...leaveGroup(keys, job)];
  if (worker === null) return writes;
  const notice = keys.cancellation(job.ownerOrTime, { id: job.id, token: job.revision });
  return [...writes, op.put(notice, '', { lease: worker.lease })];
}

/** Deletes failed jobs, except those that have changed. Resolves with the number deleted. */
export function discardJobs(
  store: KeyValueStore,
  keys: JobKeys,
  outcomes: JobOutcomes,
  jobs: readonly StateKey[],
  options: CallOptions,
): Promise<number> {
  return removeMany(store, keys, jobs, { of: (job) => [discardedOutcome(outcomes, job)], shared: [] }, options);
}

/** Like `discardJobs` for one job, as part of another transaction. */
export function discarding(keys: JobKeys, outcomes: JobOutcomes, job: StateKey): Operation {
  return op.txn(removal(keys, job, [discardedOutcome(outcomes, job)]));
}

function discardedOutcome(outcomes: JobOutcomes, job: StateKey): Operation {
  return outcomes.put(job, { state: 'discarded', error: String(job.progress.error) });
}

/** Cancels waiting and delayed jobs, except those that have changed. Resolves with the number cancelled. */
export function cancelUnclaimed(
  store: KeyValueStore,
  keys: JobKeys,
  outcomes: JobOutcomes,
  jobs: readonly StateKey[],
  sharesOutcome: boolean,
  options: CallOptions,
): Promise<number> {
  const records: Records = sharesOutcome
    ? { of: () => null, shared: [outcomes.cancelBatch()] }
    : { of: (job) => cancellation(keys, outcomes, job, null), shared: [] };
  return removeMany(store, keys, jobs, records, options);
}

/** The extra writes made when a batch of jobs is removed, besides deleting their keys. */
interface Records {
  /** Returns one job's extra writes, which are passed to `removal` as `writes`. */
  of(job: StateKey): readonly Operation[] | null;
  readonly shared: readonly Operation[];
}

const NO_RECORDS: Records = { of: () => null, shared: [] };

/** Removes the jobs that have not changed, in as few transactions as the store accepts. Resolves with their number. */
async function removeMany(
  store: KeyValueStore,
  keys: JobKeys,
  jobs: readonly StateKey[],
  records: Records,
  options: CallOptions,
): Promise<number> {
  const commit = (batch: readonly StateKey[], { of, shared }: Records) =>
    store.commit({ success: [...batch.map((job) => op.txn(removal(keys, job, of(job)))), ...shared] }, options);
  const size = new BatchSize(jobs.length);
  let removed = 0;
  for (let first = 0; first < jobs.length;) {
    const batch = jobs.slice(first, first + size.items);
    try {
      const { results } = await commit(batch, records).catch((error) =>
        isStoreFull(error) ? commit(batch, NO_RECORDS) : Promise.reject(error),
      );
      removed += results.filter((result) => result.type === 'txn' && result.succeeded).length;
      first += batch.length;
    } catch (error) {
      if (!size.halveIfTooLarge(error, batch.length)) throw error;
    }
  }
  return removed;
}

async function remove(
  store: KeyValueStore,
  keys: JobKeys,
  job: StateKey,
  writes: readonly Operation[],
  { signal }: CallOptions,
): Promise<boolean> {
  try {
    return (await store.commit(removal(keys, job, writes), { signal })).succeeded;
  } catch (error) {
    if (!isStoreFull(error)) throw error;
    return (await store.commit(removal(keys, job, null), { signal })).succeeded;
  }
}

/**
 * Returns the transaction that removes a job unless it has moved.
 * @param writes  null to use only deletes, as required when the store is over its quota. The job then leaves no
 * outcome.
 */
function removal(keys: JobKeys, job: StateKey, writes: readonly Operation[] | null): Txn {
  const deletes = [job.key, keys.body(job.id), keys.index(job.id)].map((key) => op.delete(key));
  // An earlier job with this id may have left an outcome.
  const rest = writes ?? [op.delete(keys.outcome(job.id)), ...leaveGroup(keys, job, true)];
  return { compares: [hasNotMoved(job)], success: [...deletes, ...rest] };
}
