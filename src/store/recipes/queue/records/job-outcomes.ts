/** The records that jobs leave when they are removed from a queue. Each is written in the transaction that removes the job. */

import { type JobOutcome, outcomeFormat } from '../../../api/calls/job-record.ts';
import type { Operation, PutRequest } from '../../../api/kv_pb.ts';
import { toJson } from '../../../client/kv/json-value.ts';
import { op } from '../../../client/kv/operations.ts';
import { trustingClocks } from '../../../client/kv/ttl.ts';
import { describeFailure } from '../worker/job-failure.ts';
import type { JobKeys, StateKey } from './job-keys.ts';

/** How long the outcome of a job is kept by default. */
export const DEFAULT_KEEP_MS = 3_600_000;
const DEDUPLICATION_MS = 3_600_000;
export const RESULT_BYTES_MAX: number = 1024 * 1024;

/** The deduplication record of a job that also left an outcome. It tells an expired result from no result. */
const BODY_WITH_OUTCOME = ' ';

/** Stands in for a result that the store has refused. */
export class UnstorableResult {
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }
}

export class JobOutcomes {
  readonly #keys: JobKeys;
  readonly #keepResultsMs: number;

  /** @param keepResultsMs  can extend the time for jobs whose producer has the default */
  constructor(keys: JobKeys, keepResultsMs: number) {
    this.#keys = keys;
    this.#keepResultsMs = keepResultsMs;
  }

  /** Returns the writes that complete a job. */
  complete(job: StateKey, result: unknown): Operation[] {
    const keys = this.#keys;
    const isKept = this.#keepMs(job) > 0;
    const body = job.progress.named
      ? op.put(keys.body(job.id), isKept ? BODY_WITH_OUTCOME : '', { ttlMs: DEDUPLICATION_MS })
      : op.delete(keys.body(job.id));
    // An earlier job with this id may have left an outcome.
    const outcome = isKept
      ? this.put(job, { state: 'completed', ...storable(result) })
      : op.delete(keys.outcome(job.id));
    return [body, outcome, op.delete(keys.index(job.id))];
  }

  put(job: StateKey, { state, result, error }: Pick<JobOutcome, 'state' | 'result' | 'error'>): Operation {
    const { attempts, reported, group, addedMicros, startedAtMs, finishedAtMs } = job.progress;
    const worker = job.state === 'active' ? job.ownerOrTime : job.progress.worker;
    const outcome = { state, attempts, result, error, reported, group, addedMicros, startedAtMs, finishedAtMs, worker };
    const ttlMs = this.#keepMs(job) || DEFAULT_KEEP_MS;
    return trustingClocks(op.put(this.#keys.outcome(job.id), outcomeFormat.write(outcome), { ttlMs }));
  }

  /**
   * Marks an unfinished debounced job whose key has a newer value. No reader looks at an outcome while its job has a body,
   * and every release overwrites or deletes the outcome when it removes the job.
   */
  supersede(id: string): PutRequest {
    return op.put(this.#keys.outcome(id), outcomeFormat.write({ state: 'cancelled', attempts: 0 }));
  }

  /** The outcome of the empty id applies to all jobs that its revision has removed. Only a waiting `result()` reads it. */
  cancelBatch(): Operation {
    const outcome = outcomeFormat.write({ state: 'cancelled', attempts: 0 });
    return trustingClocks(op.put(this.#keys.outcome(''), outcome, { ttlMs: DEFAULT_KEEP_MS }));
  }

  /** A job that has no time of its own, as from release 0.3, is kept for the default time. */
  #keepMs({ progress: { keepResultsMs = DEFAULT_KEEP_MS } }: StateKey): number {
    return keepResultsMs === DEFAULT_KEEP_MS ? Math.max(keepResultsMs, this.#keepResultsMs) : keepResultsMs;
  }
}

/** A handler may return anything, so a result that cannot be stored does not fail its job. */
function storable(result: unknown): Pick<JobOutcome, 'result' | 'error'> {
  if (result === undefined) return {};
  try {
    if (result instanceof UnstorableResult) return { error: result.reason };
    const json = toJson(result, "a job's result");
    const bytes = Buffer.byteLength(json);
    if (bytes <= RESULT_BYTES_MAX) return { result: JSON.parse(json) };
    return { error: `a job's result must be at most ${RESULT_BYTES_MAX} bytes of JSON: got ${bytes}` };
  } catch (error) {
    return { error: describeFailure(error).error };
  }
}
