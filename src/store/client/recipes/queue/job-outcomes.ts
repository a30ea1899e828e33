/** The records that jobs leave when they are removed from a queue. Each is written in the transaction that removes the job. */
import { anything, count, oneOf, optional, record, text } from '../../../../kernel/data/schema.ts';
import { loadStored } from '../../../../kernel/data/stored.ts';
import type { Operation } from '../../../api/kv_pb.ts';
import { toJson } from '../../kv/json-value.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import { op } from '../../kv/operations.ts';
import { describeFailure } from './job-failure.ts';
import { DEFAULT_KEEP_MS, wasGeneratedFor } from './job-ids.ts';
import type { JobKeys, StateKey } from './job-keys.ts';

export interface JobOutcome {
  /** A `discarded` job had failed. */
  readonly state: 'completed' | 'cancelled' | 'discarded';
  readonly attempts: number;
  readonly result?: unknown;
  /** Why the result of a completed job is not stored, or the last error of a discarded job. */
  readonly error?: string | undefined;
  /** The last value that the handler passed to `job.progress()`. */
  readonly reported?: unknown;
}

const outcomeV1 = record<JobOutcome>({
  state: ['state', oneOf('completed', 'cancelled', 'discarded')],
  attempts: ['attempts', count],
  result: ['result', anything],
  error: ['error', optional(text)],
  reported: ['progress', anything],
});

const DEDUPLICATION_MS = 3_600_000;
export const RESULT_BYTES_MAX: number = 1024 * 1024;

/** The deduplication record of a job that also left an outcome. It tells an expired result from no result. */
export const BODY_WITH_OUTCOME = ' ';

/** Stands in for a result that the store has refused. */
export class UnstorableResult {
  readonly reason: string;

  constructor(reason: string) {
    this.reason = reason;
  }
}

export class JobOutcomes {
  readonly #keys: JobKeys;
  readonly #keepResultsMs: number | undefined;

  /** @param keepResultsMs  applies to jobs whose producer set none */
  constructor(keys: JobKeys, keepResultsMs: number | undefined) {
    this.#keys = keys;
    this.#keepResultsMs = keepResultsMs;
  }

  /** Returns the writes that complete a job. By default, a job without a result or progress leaves no outcome. */
  complete(job: StateKey, result: unknown): Operation[] {
    const { named, reported, keepResultsMs = this.#keepResultsMs } = job.progress;
    const body = this.#keys.body(job.id);
    const hasData = result !== undefined || reported !== undefined;
    const isKept = keepResultsMs === undefined || this.#expectsDefault(job) ? hasData : keepResultsMs > 0;
    const outcome = isKept ? [this.put(job, { state: 'completed', ...storable(result) })] : [];
    if (!named) return [op.delete(body), ...outcome];
    if (isKept) return [op.put(body, BODY_WITH_OUTCOME, { ttlMs: DEDUPLICATION_MS }), ...outcome];
    // An earlier job with this id may have left an outcome.
    return [op.put(body, '', { ttlMs: DEDUPLICATION_MS }), op.delete(this.#keys.outcome(job.id))];
  }

  put(job: StateKey, ending: Omit<JobOutcome, 'attempts' | 'reported'>): Operation {
    const { attempts, reported, keepResultsMs = this.#keepResultsMs } = job.progress;
    const ttlMs = Math.max(keepResultsMs || DEFAULT_KEEP_MS, this.#expectsDefault(job) ? DEFAULT_KEEP_MS : 0);
    const stored = JSON.stringify(outcomeV1.save({ ...ending, attempts, reported }));
    return op.put(this.#keys.outcome(job.id), stored, { ttlMs });
  }

  /** Whether readers will take a missing outcome for a completion without a result. See job-ids.ts. */
  #expectsDefault({ id }: StateKey): boolean {
    return wasGeneratedFor(this.#keys, id);
  }
}

export function readOutcome(kv: KeyValue): JobOutcome {
  return loadStored(outcomeV1, `job outcome ${JSON.stringify(kv.keyText)}`, kv.json());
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
