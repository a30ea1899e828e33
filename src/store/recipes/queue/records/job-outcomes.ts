/** The records that jobs leave when they are removed from a queue. Each is written in the transaction that removes the job. */

import { type JobOutcome, outcomeFormat } from '../../../api/calls/job-record.ts';
import type { Completion } from '../../../api/calls/queue-messages.ts';
import type { Operation, PutRequest } from '../../../api/kv_pb.ts';
import { toJson } from '../../../client/kv/json-value.ts';
import { op } from '../../../client/kv/operations.ts';
import { trustingClocks } from '../../../client/kv/ttl.ts';
import { describeFailure } from '../worker/job-failure.ts';
import { isNewer, type JobKeys, type StateKey } from './job-keys.ts';

/** Default retention of a job's outcome. */
export const DEFAULT_KEEP_MS = 3_600_000;
const DEDUPLICATION_MS = 3_600_000;
export const RESULT_BYTES_MAX: number = 1024 * 1024;

/** The deduplication record of a job that also stored an outcome. It distinguishes an expired result from no result. */
const BODY_WITH_OUTCOME = ' ';

type JobEnd = Pick<JobOutcome, 'state' | 'result' | 'error'>;

/** Placeholder for a job result that the store rejected. */
export class UnstorableResult {
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }
}

export class JobOutcomes {
  readonly #keys: JobKeys;
  readonly #keepResultsMs: number;

  /**
   * @param keepResultsMs  this process's result retention, which can extend the retention of jobs whose producer used
   * the default
   */
  constructor(keys: JobKeys, keepResultsMs: number) {
    this.#keys = keys;
    this.#keepResultsMs = keepResultsMs;
  }

  /** Builds the `Completion` record from which `completionWrites` derives its writes. */
  toCompletion(job: StateKey, result: unknown): Completion {
    const { id, progress, revision: token } = job;
    const keepMs = this.#keepMs(job);
    const outcome = keepMs > 0 ? toOutcome(job, { state: 'completed', ...storable(result) }) : null;
    const { group = null, named: isNamed = false } = progress;
    return { id, token, group, isNewer: isNewer(progress), isNamed, outcome, keepMs };
  }

  put(job: StateKey, end: JobEnd): Operation {
    return putOutcome(this.#keys, job.id, toOutcome(job, end), this.#keepMs(job) || DEFAULT_KEEP_MS);
  }

  /**
   * Marks an unfinished debounced job as superseded by a newer value, by writing its outcome early. Readers ignore an
   * outcome while its job has a body, and every release overwrites or deletes the outcome when it removes the job.
   */
  supersede(id: string): PutRequest {
    return op.put(this.#keys.outcome(id), outcomeFormat.write({ state: 'cancelled', attempts: 0 }));
  }

  /**
   * Returns the put of one shared `cancelled` outcome, stored under the empty id, for all jobs removed at the same
   * revision. Only a pending `result()` call reads it.
   */
  cancelBatch(): Operation {
    return putOutcome(this.#keys, '', outcomeFormat.write({ state: 'cancelled', attempts: 0 }), DEFAULT_KEEP_MS);
  }

  /**
   * Returns the retention of a job's outcome. A job that stores no `keepResultsMs`, as from release 0.3, gets the
   * default.
   */
  #keepMs({ progress: { keepResultsMs = DEFAULT_KEEP_MS } }: StateKey): number {
    return keepResultsMs === DEFAULT_KEEP_MS ? Math.max(keepResultsMs, this.#keepResultsMs) : keepResultsMs;
  }
}

/** Returns the writes that complete a job, besides deleting its claim and leaving its group. */
export function completionWrites(keys: JobKeys, { id, isNamed, outcome, keepMs }: Completion): Operation[] {
  const body = isNamed
    ? op.put(keys.body(id), outcome === null ? '' : BODY_WITH_OUTCOME, { ttlMs: DEDUPLICATION_MS })
    : op.delete(keys.body(id));
  // An earlier job with this id may have left an outcome.
  const record = outcome === null ? op.delete(keys.outcome(id)) : putOutcome(keys, id, outcome, keepMs);
  return [body, record, op.delete(keys.index(id))];
}

function toOutcome(job: StateKey, { state, result, error }: JobEnd): string {
  const { attempts, reported, group, addedMicros, startedAtMs, finishedAtMs } = job.progress;
  const worker = job.state === 'active' ? job.ownerOrTime : job.progress.worker;
  const outcome = { state, attempts, result, error, reported, group, addedMicros, startedAtMs, finishedAtMs, worker };
  return outcomeFormat.write(outcome);
}

function putOutcome(keys: JobKeys, id: string, outcome: string, ttlMs: number): Operation {
  return trustingClocks(op.put(keys.outcome(id), outcome, { ttlMs }));
}

/**
 * Converts a handler's result to its stored form. A handler may return anything, so an unstorable result is recorded as
 * an error, and does not fail the job.
 */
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
