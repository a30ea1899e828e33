import type { OptionTypes } from '../../../kernel/options.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import type { RunOptions } from '../../api/calls/job-record.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import { positive, wholeNumber } from '../../client/kv/operations.ts';
import { checkOptions } from '../../client/kv/options/check-options.ts';
import { validTtl } from '../../client/kv/ttl.ts';
import { type RateLimit, validRateLimit } from '../rate-limiter/permits.ts';
import type { StandardSchema } from '../standard-schema.ts';
import { validDelay } from './producer/new-jobs.ts';
import { DEFAULT_KEEP_MS } from './records/job-outcomes.ts';
import type { Job } from './worker/job.ts';

/**
 * Options of a queue. Each job stores the options of the queue object that added it. An option of `add` takes
 * precedence, then the worker's, then the producer's. For `keepResultsMs` and `deadLetter`, the producer's takes
 * precedence.
 */
export interface QueueOptions {
  /**
   * Maximum number of attempts per job. After the last one, the job stays in the `failed` state until `retry()` or
   * `discard()`. Default: 5.
   */
  readonly attempts?: number;
  /**
   * Initial delay of the exponential backoff between attempts, in milliseconds. It doubles after each failure, up to
   * `backoffMaxMs`. Default: 1000.
   */
  readonly backoffMs?: number;
  /** Maximum delay between attempts, in milliseconds. Default: one hour. */
  readonly backoffMaxMs?: number;
  /**
   * Shortens each retry delay by a random fraction of at most this value, from 0 to 1, so that jobs which fail together
   * are not retried together. Default: 0.
   */
  readonly backoffJitter?: number;
  /**
   * Time limit for each attempt of a job that has none of its own, in milliseconds. After it the job's signal aborts, the
   * attempt has failed, and the worker goes on even if the handler does not stop. Default: no limit.
   */
  readonly timeoutMs?: number;
  /** All workers together start at most `limit` attempts in any period of `windowMs`. Default: no limit. */
  readonly rateLimit?: RateLimit;
  /**
   * Retention of a completed or cancelled job for `result()` and `get()`, in milliseconds. 0 stores no results.
   * Default: one hour.
   */
  readonly keepResultsMs?: number;
  /** Maximum number of jobs of one `group` that run, or wait for a retry, at once across all workers. Default: 1. */
  readonly groupConcurrency?: number;
  /**
   * The name of another queue. When a job fails for good, the same transaction adds a job with its value to that queue.
   * Default: none.
   */
  readonly deadLetter?: string;
}

export interface SchemaOption<Input, Output> {
  /**
   * Validates each job's value when it is added, and again before its handler, which gets the schema's output. It is a
   * Standard Schema, such as one from Zod, Valibot or ArkType. Default: values are not checked.
   */
  readonly schema?: StandardSchema<Input, Output> | undefined;
}

export interface WorkOptions<T = unknown> {
  /** Maximum number of jobs that this worker runs at once. Default: 1. */
  readonly concurrency?: number;
  /**
   * TTL of the worker's lease. If the process crashes, other workers take over its jobs after this time. Default: 10.
   */
  readonly ttlSeconds?: number;
  /**
   * Lets concurrent `job.transact` and `job.done` calls share a write, which is cheaper if they cross shards. Their
   * changes then share a revision, so a watch must resume from a cursor, not from the next revision. Default: false.
   */
  readonly batchCompletions?: boolean;
  /**
   * Called when a handler throws, and with an undefined `job` when the store refuses a request of the worker. The worker
   * goes on unless its `signal` has aborted. Default: emits a process warning.
   */
  readonly onError?: (error: unknown, job: Job<T> | undefined) => unknown;
}

/** The options of a queue, validated. */
export interface QueueSettings {
  readonly name: string;
  /** The options that control how jobs run, or undefined if none of them was given. */
  readonly run: RunOptions | undefined;
  readonly keepResultsMs: number;
  readonly deadLetter: string | undefined;
}

const QUEUE_OPTIONS: OptionTypes<QueueOptions & SchemaOption<unknown, unknown>> = {
  attempts: 'number',
  backoffMs: 'number',
  backoffMaxMs: 'number',
  backoffJitter: 'number',
  timeoutMs: 'number',
  rateLimit: 'custom',
  keepResultsMs: 'number',
  groupConcurrency: 'number',
  deadLetter: 'string',
  schema: 'custom',
};

export function toSettings(name: string, options: QueueOptions): QueueSettings {
  checkOptions('queue()', options, QUEUE_OPTIONS);
  const { keepResultsMs = DEFAULT_KEEP_MS, deadLetter } = options;
  if (wholeNumber(keepResultsMs, 'keepResultsMs') > 0) validTtl(keepResultsMs, 'keepResultsMs');
  const isOtherQueue = deadLetter?.isWellFormed() && !['', name].includes(deadLetter);
  if (deadLetter !== undefined && !isOtherQueue)
    throw new InvalidArgumentError(`deadLetter must be the name of another queue: got ${describe(deadLetter)}`);
  return { name, run: toRunOptions(options), keepResultsMs, deadLetter };
}

function toRunOptions(options: QueueOptions): RunOptions | undefined {
  const ifGiven = <Name extends keyof RunOptions>(
    name: Name,
    validate: (value: NonNullable<QueueOptions[Name]>, name: string) => RunOptions[Name],
  ): RunOptions[Name] => {
    const value = options[name];
    return value === undefined ? undefined : validate(value, name);
  };
  const run: RunOptions = {
    attempts: ifGiven('attempts', positive),
    backoffMs: ifGiven('backoffMs', wholeNumber),
    backoffMaxMs: ifGiven('backoffMaxMs', validDelay),
    backoffJitter: ifGiven('backoffJitter', validJitter),
    timeoutMs: ifGiven('timeoutMs', positive),
    rateLimit: ifGiven('rateLimit', (rate) => validRateLimit('"rateLimit"', rate)),
    groupConcurrency: ifGiven('groupConcurrency', positive),
  };
  return Object.values(run).some((value) => value !== undefined) ? run : undefined;
}

function validJitter(share: number): number {
  if (share >= 0 && share <= 1) return share;
  throw new InvalidArgumentError(`backoffJitter must be a number from 0 to 1: got ${describe(share)}`);
}
