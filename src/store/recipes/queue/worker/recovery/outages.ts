/**
 * Distinguishes an outage from a crash. Both end a worker's lease, but only a crash can be the fault of a job.
 *
 * Only the worker knows that its event loop kept running, so it writes `_outages/WORKER` when it reaches the store again.
 * Another worker may have requeued its jobs by then. So a job records its latest stall, which that report withdraws.
 *
 * If the lease expires before the worker can store a handler's own error, the attempt counts but the error is lost. A
 * last attempt then fails as if its worker had died.
 */

import type { JobProgress } from '../../../../api/calls/job-record.ts';
import type { KeyValueStore } from '../../../../client/kv/key-value-store.ts';
import type { JobKeys } from '../../records/job-keys.ts';

const REPORT_TTL_MS = 86_400_000;

/**
 * Records that a worker lost its lease in an outage and did not crash.
 * @param failedIds  the jobs whose attempt had failed through their own fault, which the report does not excuse
 */
export async function reportOutage(
  store: KeyValueStore,
  keys: JobKeys,
  worker: string,
  failedIds: Iterable<string>,
): Promise<void> {
  await store.put(keys.outage(worker), [...failedIds].map(encodeURIComponent).join(), { ttlMs: REPORT_TTL_MS });
}

/** Reads and caches the workers' outage reports. */
export class OutageReports {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #failedIds: Map<string, readonly string[] | undefined> = new Map();

  constructor(store: KeyValueStore, keys: JobKeys) {
    this.#store = store;
    this.#keys = keys;
  }

  /** Whether the job's attempt on this worker was ended by an outage. Null if the worker has reported no outage. */
  async covers(worker: string, id: string): Promise<boolean | null> {
    if (!this.#failedIds.has(worker))
      this.#failedIds.set(worker, (await this.#store.get(this.#keys.outage(worker)))?.valueText.split(','));
    const failedIds = this.#failedIds.get(worker);
    return failedIds === undefined ? null : !failedIds.includes(encodeURIComponent(id));
  }

  /** Returns the job's progress without its latest stall, if that stall was caused by an outage. */
  async review(id: string, progress: JobProgress): Promise<JobProgress> {
    const { lastStall, stalls = 1, uncharged = 0 } = progress;
    if (lastStall === undefined || !(await this.covers(lastStall.worker, id))) return progress;
    return { ...progress, stalls: stalls - 1, uncharged: uncharged + lastStall.charged, lastStall: undefined };
  }
}
