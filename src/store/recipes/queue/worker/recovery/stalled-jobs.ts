/**
 * Recovers from the crash of a worker.
 *
 * 1. The worker's lease expires, which deletes `workers/WORKER`. Its keys under `active/` have no lease, and stay.
 * 2. Each dispatcher's watch sees the deletion, and it calls `requeueStalledJobs`. So does a dispatcher that starts.
 * 3. Each job moves to the front of the queue, on the condition that its key is unchanged, so it moves once.
 *
 * The job records a stall, unless the worker has reported an outage. `isolation.ts` decides what a stall costs the job.
 * A job without attempts left is requeued too, and the worker that claims it stores the failure; see `JobRunner.run`.
 * If the worker was only paused, it cannot end the job any more, because that requires the key under `active/`.
 */

import { hasCrashedForGood, withoutCharge } from '../../../../api/calls/job-record.ts';
import type { Operation } from '../../../../api/kv_pb.ts';
import { successor } from '../../../../api/span.ts';
import { type Bytes, prefixEnd, toKey } from '../../../../client/kv/bytes.ts';
import type { KeyValueStore } from '../../../../client/kv/key-value-store.ts';
import { compare, op } from '../../../../client/kv/operations.ts';
import { keysRead } from '../../../../client/kv/results.ts';
import { sortableTimestamp, wallMicros } from '../../../names.ts';
import { commitEach, firstKeys } from '../../batches.ts';
import { LIMITS } from '../../limits.ts';
import { type JobKeys, move, putBack } from '../../records/job-keys.ts';
import { afterStall } from './isolation.ts';
import { OutageReports } from './outages.ts';

/**
 * Requeues one page of a dead worker's jobs. Resolves with false if no dead worker has jobs.
 * @param isAfterOutage  whether the caller has just had an outage, and so assumes the same of a worker without a report
 */
export async function requeueStalledJobs(
  store: KeyValueStore,
  keys: JobKeys,
  workerAttempts: number | undefined,
  isAfterOutage: boolean,
): Promise<boolean> {
  const worker = await findDeadWorker(store, keys);
  if (worker === null) return false;
  // Never leave exactly one job for the next page, because the next call would mistake it for its worker's only job.
  const limit = LIMITS.pageKeys + 2;
  const isDead = compare.version(keys.worker(worker)).equals(0);
  const reads = keys.stateRanges('active', worker).map((range) => firstKeys(range, limit));
  const found = (await store.commit({ compares: [isDead], success: reads })).results.flatMap(keysRead);
  const jobs = (found.length < limit ? found : found.slice(0, limit - 2)).map((kv) => keys.readLeniently(kv));
  const reports = new OutageReports(store, keys);
  const moves: Operation[] = [];
  for (const job of jobs) {
    const reviewed = await reports.review(job.id, job.progress);
    // Drop the reported progress: it may nearly fill a request, and the requeue is larger. The next claim would drop it
    // anyway.
    const { graceMs, ...before } = { ...reviewed, worker, reported: undefined };
    const isReportedOutage = await reports.covers(worker, job.id);
    const isOutage = isReportedOutage ?? isAfterOutage;
    const progress = isOutage ? withoutCharge(before) : afterStall(before, worker, found.length === 1);
    // A permanent failure cannot be undone, so delay the job for a grace period in which its worker may report an
    // outage.
    const awaitsReport =
      isReportedOutage === null && graceMs !== undefined && hasCrashedForGood(progress, workerAttempts);
    const writes = awaitsReport
      ? keys.putIndexed('delayed', sortableTimestamp(wallMicros(store.clock) + 1_000 * graceMs), job.id, progress)
      : putBack(store.clock, keys, job.id, progress);
    moves.push(move(job, writes, isDead));
  }
  // The batch may be split, so requeue the last two jobs atomically. A single leftover job would look like its worker's
  // only one.
  await commitEach(store, [...moves.slice(0, -2), op.txn({ success: moves.slice(-2) })]);
  return true;
}

/** Returns the name of a worker that has active jobs but no key. It reads at most a page of each live worker's jobs. */
async function findDeadWorker(store: KeyValueStore, keys: JobKeys): Promise<string | null> {
  for (const { prefix } of keys.stateRanges('active')) {
    for (let from: Bytes | null = prefix; from !== null;) {
      const page = firstKeys({ from, to: prefixEnd(toKey(prefix)) }, LIMITS.pageKeys, { keysOnly: true });
      const { results } = await store.commit({
        success: [page, op.get({ prefix: keys.worker() }, { keysOnly: true })],
      });
      const [active = [], workers = []] = results.map(keysRead);
      const alive = new Set(workers.map(({ keyText }) => keyText));
      const jobs = active.map(({ keyText }) => keys.parse(keyText));
      const stalled = jobs.find(({ ownerOrTime, id }) => id !== '' && !alive.has(keys.worker(ownerOrTime)));
      if (stalled !== undefined) return stalled.ownerOrTime;
      const [lastKey, lastJob] = [active[LIMITS.pageKeys - 1], jobs.at(-1)];
      if (lastKey === undefined || lastJob === undefined) from = null;
      else from = lastJob.id === '' ? successor(lastKey.key) : prefixEnd(toKey(`${prefix}${lastJob.ownerOrTime}/`));
    }
  }
  return null;
}
