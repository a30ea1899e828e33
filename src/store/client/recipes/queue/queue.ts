import type { Operation } from '../../../api/kv_pb.ts';
import { describe } from '../../kv/bytes.ts';
import { CALL_OPTIONS, type CallOptions, READ_OPTIONS } from '../../kv/call-options.ts';
import { InvalidArgumentError, RefusedError } from '../../kv/errors.ts';
import type { KeyValueStore } from '../../kv/key-value-store.ts';
import { op, positive, wholeNumber } from '../../kv/operations.ts';
import { scan } from '../../kv/scan.ts';
import { validTtl } from '../../kv/ttl.ts';
import { type OptionNames, warnOfUnknownOptions } from '../../kv/unknown-options.ts';
import { warnOnce } from '../../kv/warnings.ts';
import { distinctMicros, keyPrefix, sortableTimestamp } from '../names.ts';
import { type RateLimit, validRateLimit } from '../rate-limiter/permits.ts';
import { cancelJob } from './cancel-job.ts';
import { findJob } from './find-job.ts';
import type { CompletionPolicy, Job } from './held-job.ts';
import { isBlank } from './job-body.ts';
import { isUnchanged } from './job-claims.ts';
import type { JobFailure } from './job-failure.ts';
import { DEFAULT_KEEP_MS } from './job-ids.ts';
import { backoff, JobKeys, JobState, type StateKey } from './job-keys.ts';
import { JobOutcomes } from './job-outcomes.ts';
import { JobResults, type ResultOptions } from './job-results.ts';
import { type JobDetails, type JobStatus, toDetails, toStatus } from './job-status.ts';
import { type AddOptions, type NewJob, NewJobs } from './new-jobs.ts';
import { QueueLimiter } from './queue-limiter.ts';
import { QueueWorker, type Worker } from './worker.ts';

/** Give every process the same options. Workers apply their own, except that a job carries its `keepResultsMs`. */
export interface QueueOptions {
  /**
   * Maximum number of attempts per job. After the last one, the job stays in the `failed` state until `retry()` or
   * `discard()`. Default: 5.
   */
  readonly attempts?: number;
  /**
   * Initial delay of the exponential backoff between attempts, in milliseconds. It doubles after each failure, up to
   * one hour. Default: 1000.
   */
  readonly backoffMs?: number;
  /**
   * Time limit for each attempt of a job that has none of its own, in milliseconds. After it the job's signal aborts, the
   * attempt has failed, and the worker goes on even if the handler does not stop. Default: no limit.
   */
  readonly timeoutMs?: number;
  /** All workers together start at most `limit` attempts in any period of `windowMs`. Default: no limit. */
  readonly rateLimit?: RateLimit;
  /**
   * How long `result()` and `get()` know of a job after it has completed or been cancelled, in milliseconds. 0 stores no
   * results. Default: one hour, which for a job without a result, progress or chosen id counts from when it was added.
   */
  readonly keepResultsMs?: number;
}

export interface WorkOptions<T = unknown> {
  /** Maximum number of jobs that this worker runs at once. Default: 1. */
  readonly concurrency?: number;
  /**
   * TTL of the worker's lease. If the process crashes, other workers take over its jobs after this time. Default: 10.
   */
  readonly ttlSeconds?: number;
  /**
   * Called when a handler throws, and with an undefined `job` when an error stops the worker. Default: emits a process
   * warning.
   */
  readonly onError?: (error: unknown, job: Job<T> | undefined) => unknown;
}

/** Runs a job. It resolves with the job's result, or with nothing after `job.done()`, `doneWith()` or `release()`. */
export type JobHandler<T, Result = unknown> = (job: Job<T, Result>) => Promise<Result | undefined> | Promise<void>;

/** A durable job queue with at-least-once delivery. Each job is held by one worker at a time. */
export interface Queue<T, Result = unknown> {
  /** Adds a job. Resolves with the job's id once the job is durable. */
  add(value: T, options?: AddOptions & CallOptions): Promise<string>;
  /**
   * Adds any number of jobs, and resolves with their ids in the same order. If one is invalid, none is added. They are
   * written in order, in atomic batches of up to 100 jobs and 1 MiB, so a failure may leave the first batches in the
   * queue. Give each job an `id` to make the call safe to repeat.
   */
  addMany(jobs: readonly NewJob<T>[], options?: CallOptions): Promise<string[]>;
  /**
   * Returns an operation that adds a job as part of a transaction: `store.txn().then(op.put('order/7', 'paid'),
   * mail.adds({ … })).commit()`.
   */
  adds(value: T, options?: AddOptions): Operation;
  /**
   * Starts a worker in this process. A job completes when the handler resolves, and is retried if the handler throws.
   * What the handler resolves with is the job's result.
   */
  work(handler: JobHandler<T, Result>, options?: WorkOptions<T>): Worker<T, Result>;
  /**
   * Waits until a job has completed, which it may have already, and resolves with its result. It waits through retries
   * and outages: pass `signal` to limit that.
   * @throws JobError with the code `jobFailed`, `jobCancelled`, `jobNotFound` or `resultNotStored`
   */
  result(id: string, options?: ResultOptions): Promise<Result>;
  /** Returns a job's state, or null if the job does not exist or ended longer than `keepResultsMs` ago. */
  get(id: string, options?: CallOptions): Promise<JobDetails<T, Result> | null>;
  /**
   * Removes a waiting, delayed or active job, and frees its id. An active job's signal aborts, and its `done()` writes
   * nothing. Resolves with false if the job has already completed or failed, or does not exist.
   */
  cancel(id: string, options?: CallOptions): Promise<boolean>;
  /** Stops all workers from claiming jobs until `resume()`. Running jobs finish, and jobs can still be added. */
  pause(options?: CallOptions): Promise<void>;
  /** Lets workers claim jobs again after `pause()`. */
  resume(options?: CallOptions): Promise<void>;
  /** Whether the queue is paused. */
  isPaused(options?: CallOptions): Promise<boolean>;
  /** Counts the jobs in each state. */
  counts(options?: CallOptions): Promise<Readonly<Record<JobState, number>>>;
  /**
   * Lists the jobs in one state. Waiting jobs come by priority and then oldest first, failed jobs oldest first, delayed
   * jobs by due time, and active jobs by worker.
   */
  list(state: JobState, options?: CallOptions): AsyncIterable<JobStatus<T>>;
  /**
   * Requeues a failed job and resets its attempts. Without `id`, requeues all failed jobs. Resolves with the number
   * requeued.
   */
  retry(id?: string): Promise<number>;
  /** Deletes a failed job. Without `id`, deletes all failed jobs. Resolves with the number deleted. */
  discard(id?: string): Promise<number>;
}

const QUEUE_OPTIONS: OptionNames<QueueOptions> = {
  attempts: true,
  backoffMs: true,
  timeoutMs: true,
  rateLimit: true,
  keepResultsMs: true,
};
const RESULT_OPTIONS: OptionNames<ResultOptions> = { onProgress: true, signal: true };
const WORK_OPTIONS: OptionNames<WorkOptions> = { concurrency: true, ttlSeconds: true, onError: true };

const ATTEMPTS = 5;
const BACKOFF_MS = 1_000;

export class StoredQueue<T, Result = unknown> implements Queue<T, Result> {
  readonly #store: KeyValueStore;
  readonly #name: string;
  readonly #keys: JobKeys;
  readonly #attempts: number;
  readonly #backoffMs: number;
  readonly #timeoutMs: number | undefined;
  readonly #rateLimit: RateLimit | undefined;
  readonly #newJobs: NewJobs;
  readonly #outcomes: JobOutcomes;
  /** Null if the queue stores no results. */
  readonly #results: JobResults | null;

  constructor(store: KeyValueStore, name: string, options: QueueOptions) {
    warnOfUnknownOptions('queue', options, QUEUE_OPTIONS);
    const { attempts = ATTEMPTS, backoffMs = BACKOFF_MS, timeoutMs, rateLimit, keepResultsMs } = options;
    if (wholeNumber(keepResultsMs, 'keepResultsMs') > 0) validTtl(Number(keepResultsMs), 'keepResultsMs');
    this.#store = store;
    this.#name = name;
    this.#keys = new JobKeys(keyPrefix('queue', name));
    this.#attempts = positive(attempts, 'attempts');
    this.#backoffMs = wholeNumber(backoffMs, 'backoffMs');
    this.#timeoutMs = timeoutMs === undefined ? undefined : positive(timeoutMs, 'timeoutMs');
    this.#rateLimit = rateLimit === undefined ? undefined : validRateLimit('rateLimit', rateLimit);
    this.#newJobs = new NewJobs(store.clock, this.#keys, keepResultsMs);
    this.#outcomes = new JobOutcomes(this.#keys, keepResultsMs);
    this.#results = keepResultsMs === 0 ? null : new JobResults(store, this.#keys, keepResultsMs ?? DEFAULT_KEEP_MS);
  }

  async add(value: T, options: AddOptions & CallOptions = {}): Promise<string> {
    const { id, txn } = this.#newJobs.one(value, options);
    await this.#store.commit(txn, { signal: options.signal });
    return id;
  }

  async addMany(jobs: readonly NewJob<T>[], options: CallOptions = {}): Promise<string[]> {
    warnOfUnknownOptions('addMany', options, CALL_OPTIONS);
    const { ids, batches } = this.#newJobs.many(jobs);
    for (const success of batches) await this.#store.commit({ success }, { signal: options.signal });
    return ids;
  }

  adds(value: T, options: AddOptions = {}): Operation {
    return op.txn(this.#newJobs.one(value, options).txn);
  }

  work(handler: JobHandler<T, Result>, options: WorkOptions<T> = {}): Worker<T, Result> {
    warnOfUnknownOptions('work', options, WORK_OPTIONS);
    const { concurrency = 1, ttlSeconds = 10, onError } = options;
    const completion: CompletionPolicy = {
      attempts: this.#attempts,
      done: (job, _, result) => this.#outcomes.complete(job, result),
      failed: (job, _, failure, isFinal) => [this.#failed(job, failure, isFinal)],
    };
    const worker: Worker<T> = new QueueWorker<T>(this.#store, this.#keys, {
      label: `queue "${this.#name}"`,
      handler,
      onError,
      completion,
      concurrency: positive(concurrency, 'concurrency'),
      ttlSeconds: positive(ttlSeconds, 'ttlSeconds'),
      timeoutMs: this.#timeoutMs,
      limiter: this.#rateLimit && new QueueLimiter(this.#store, this.#keys, this.#rateLimit),
    });
    return worker as Worker<T, Result>;
  }

  async result(id: string, options: ResultOptions = {}): Promise<Result> {
    warnOfUnknownOptions('result', options, RESULT_OPTIONS);
    const { onProgress } = options;
    if (onProgress !== undefined && typeof onProgress !== 'function')
      throw new InvalidArgumentError(`onProgress must be a function: got ${describe(onProgress)}`);
    if (this.#results === null)
      throw new InvalidArgumentError(`result() needs a keepResultsMs above 0: queue "${this.#name}" has 0`);
    return (await this.#results.wait(id, options)) as Result;
  }

  async get(id: string, options: CallOptions = {}): Promise<JobDetails<T, Result> | null> {
    warnOfUnknownOptions('queue.get', options, CALL_OPTIONS);
    return toDetails<T, Result>(id, await findJob(this.#store, this.#keys, id, options));
  }

  async cancel(id: string, options: CallOptions = {}): Promise<boolean> {
    warnOfUnknownOptions('cancel', options, CALL_OPTIONS);
    return cancelJob(this.#store, this.#keys, this.#outcomes, id, options);
  }

  async pause(options: CallOptions = {}): Promise<void> {
    warnOfUnknownOptions('pause', options, CALL_OPTIONS);
    await this.#store.put(this.#keys.paused, '', { signal: options.signal });
  }

  async resume(options: CallOptions = {}): Promise<void> {
    warnOfUnknownOptions('resume', options, CALL_OPTIONS);
    await this.#store.delete(this.#keys.paused, { signal: options.signal });
  }

  async isPaused(options: CallOptions = {}): Promise<boolean> {
    warnOfUnknownOptions('isPaused', options, CALL_OPTIONS);
    return (await this.#store.get(this.#keys.paused, { signal: options.signal })) !== null;
  }

  async counts(options: CallOptions = {}): Promise<Record<JobState, number>> {
    warnOfUnknownOptions('counts', options, READ_OPTIONS);
    const success = JobState.map((state) => op.count(this.#keys.stateKeys(state)));
    const { results } = await this.#store.commit({ success }, options);
    const [waiting = 0, delayed = 0, active = 0, failed = 0] = results.map((each) =>
      each.type === 'get' ? each.count : 0,
    );
    return { waiting, delayed, active, failed };
  }

  list(state: JobState, options: CallOptions = {}): AsyncIterable<JobStatus<T>> {
    warnOfUnknownOptions('queue.list', options, CALL_OPTIONS);
    if (!JobState.includes(state)) {
      const message = `list() returns nothing for the unknown state ${describe(state)}: the states are ${JobState.join(', ')}`;
      warnOnce('unknownOption', `list ${state}`, message);
    }
    return { [Symbol.asyncIterator]: () => this.#list(state, options) };
  }

  retry(id?: string): Promise<number> {
    return this.#resolveFailed(id, (job) => {
      const progress = { ...job.progress, attempts: 0 };
      return this.#replace(job, [this.#keys.putWaiting(distinctMicros(this.#store.clock), job.id, progress)]);
    });
  }

  discard(id?: string): Promise<number> {
    return this.#resolveFailed(id, async (job) => {
      const deletion = op.delete(this.#keys.body(job.id));
      const outcome = this.#outcomes.put(job, { state: 'discarded', error: String(job.progress.error) });
      try {
        return await this.#replace(job, [deletion, outcome]);
      } catch (error) {
        // A full store accepts only deletes, and discarding jobs is a way to make space.
        if (error instanceof RefusedError && error.code === 'noSpace') return this.#replace(job, [deletion]);
        throw error;
      }
    });
  }

  async *#list(state: JobState, options: CallOptions): AsyncGenerator<JobStatus<T>> {
    for await (const kv of scan(this.#store, this.#keys.stateKeys(state), options)) {
      const stateKey = this.#keys.read(kv);
      const body = await this.#store.get(this.#keys.body(stateKey.id), options);
      if (body === null || isBlank(body)) continue; // the job completed after its state key was listed
      yield toStatus(stateKey, body);
    }
  }

  #failed({ id, progress }: StateKey, failure: JobFailure, isFinal: boolean): Operation {
    const micros = distinctMicros(this.#store.clock);
    const after = { ...progress, ...failure };
    if (isFinal) return this.#keys.put('failed', sortableTimestamp(micros), id, after);
    return this.#keys.put('delayed', sortableTimestamp(micros + backoff(this.#backoffMs, progress) * 1_000), id, after);
  }

  /** Calls `resolve` for the failed job `id`, or for all failed jobs. Returns the number of jobs that it changed. */
  async #resolveFailed(id: string | undefined, resolve: (job: StateKey) => Promise<boolean>): Promise<number> {
    let moved = 0;
    const failed = this.#keys.stateKeys('failed');
    // Leave out the jobs that fail again meanwhile.
    const { revision: maxCreateRevision } = await this.#store.commit({ success: [op.count(failed)] });
    for await (const kv of scan(this.#store, failed, { maxCreateRevision })) {
      const job = this.#keys.read(kv);
      if ((id === undefined || job.id === id) && (await resolve(job))) moved += 1;
      if (job.id === id) break;
    }
    return moved;
  }

  /** Deletes a job's state key and applies `writes`, unless the key has changed. */
  async #replace(job: StateKey, writes: readonly Operation[]): Promise<boolean> {
    const txn = { compares: [isUnchanged(job)], success: [op.delete(job.key), ...writes] };
    return (await this.#store.commit(txn)).succeeded;
  }
}
