import type { Operation } from '../../../api/kv_pb.ts';
import type { CallOptions } from '../../kv/call-options.ts';
import { RefusedError } from '../../kv/errors.ts';
import type { KeyValueStore } from '../../kv/key-value-store.ts';
import { compare, op } from '../../kv/operations.ts';
import { findJob } from './find-job.ts';
import type { JobKeys, StateKey } from './job-keys.ts';
import type { JobOutcomes } from './job-outcomes.ts';

/** Removes a job that has not completed or failed. Deleting its state key fences the worker that runs it. */
export async function cancelJob(
  store: KeyValueStore,
  keys: JobKeys,
  outcomes: JobOutcomes,
  id: string,
  { signal }: CallOptions,
): Promise<boolean> {
  for (;;) {
    const job = await findJob(store, keys, id, { signal });
    if (job.type !== 'queued' || job.stateKey.state === 'failed') return false;
    const { key, state, revision } = job.stateKey;
    const notice = state === 'active' ? await notifyWorker(store, keys, job.stateKey, { signal }) : [];
    const outcome = outcomes.put(job.stateKey, { state: 'cancelled' });
    const txn = {
      compares: [compare.createRevision(key).equals(revision)],
      success: [op.delete(key), op.delete(keys.body(id)), outcome, ...notice],
    };
    try {
      if ((await store.commit(txn, { signal })).succeeded) return true;
    } catch (error) {
      const hasWorkerDied = notice.length > 0 && error instanceof RefusedError && error.code === 'leaseNotFound';
      if (!hasWorkerDied) throw error;
    }
  }
}

/** Returns the write that tells a job's worker of the cancellation, or nothing if that worker is dead. */
async function notifyWorker(
  store: KeyValueStore,
  keys: JobKeys,
  { ownerOrTime: name, id, revision }: StateKey,
  options: CallOptions,
): Promise<Operation[]> {
  const worker = await store.get(keys.worker(name), options);
  return worker === null ? [] : [op.put(keys.cancellation(name, { id, token: revision }), '', { lease: worker.lease })];
}
