/** Validates new jobs, and builds the transactions that add them. */
import type { Operation } from '../../../api/kv_pb.ts';
import { describe } from '../../kv/bytes.ts';
import type { CallOptions } from '../../kv/call-options.ts';
import type { Clock } from '../../kv/clock.ts';
import { InvalidArgumentError } from '../../kv/errors.ts';
import { toJson } from '../../kv/json-value.ts';
import { compare, op, positive, type Txn, wholeNumber } from '../../kv/operations.ts';
import { intendedOption, type OptionNames, unknownNames, warnOfUnknownOptions } from '../../kv/unknown-options.ts';
import { warnOnce } from '../../kv/warnings.ts';
import { distinctMicros, sortableTimestamp } from '../names.ts';
import { toBody } from './job-body.ts';
import { generateId } from './job-ids.ts';
import { type JobKeys, PRIORITY_MAX } from './job-keys.ts';

export interface AddOptions {
  /**
   * Idempotency key. Nothing is added if a job with this id exists or completed within the last hour. Default: a new
   * unique id.
   */
  readonly id?: string;
  /** Delay in milliseconds before the job can start. Default: 0. */
  readonly delayMs?: number;
  /** Jobs with a higher number start first. An integer from -9,999,999 to 9,999,999. Default: 0. */
  readonly priority?: number;
  /** Time limit for each attempt, in milliseconds. Default: the `timeoutMs` of the worker's queue. */
  readonly timeoutMs?: number;
}

/** A job for `Queue.addMany`. */
export interface NewJob<T> extends AddOptions {
  readonly value: T;
}

export interface Addition {
  readonly id: string;
  readonly txn: Txn;
  /** An upper estimate of the transaction's size. */
  readonly bytes: number;
}

const JOB_OPTIONS: OptionNames<AddOptions> = { id: true, delayMs: true, priority: true, timeoutMs: true };
const ADD_OPTIONS: OptionNames<AddOptions & CallOptions> = { ...JOB_OPTIONS, signal: true };
const NEW_JOB_FIELDS: OptionNames<NewJob<unknown>> = { value: true, ...JOB_OPTIONS };

const DELAY_MS_MAX = 100 * 365 * 86_400_000;
/** These stay below etcd's default limits of 128 operations and 1.5 MiB per request. */
const BATCH_JOBS_MAX = 100;
const BATCH_BYTES_MAX = 1024 * 1024;
const OVERHEAD_BYTES = 256;

export class NewJobs {
  readonly #clock: Clock;
  readonly #keys: JobKeys;
  readonly #keepResultsMs: number | undefined;

  constructor(clock: Clock, keys: JobKeys, keepResultsMs: number | undefined) {
    this.#clock = clock;
    this.#keys = keys;
    this.#keepResultsMs = keepResultsMs;
  }

  one(value: unknown, options: AddOptions): Addition {
    warnOfAddMistakes(value, options);
    return this.#build(value, options);
  }

  /** Returns each job's id, and the operations of each transaction. Of several jobs with one id, the first is added. */
  many(jobs: readonly NewJob<unknown>[]): { readonly ids: string[]; readonly batches: Operation[][] } {
    if (!Array.isArray(jobs))
      throw new InvalidArgumentError(`addMany() takes an array such as [{ value }]: got ${describe(jobs)}`);
    const additions = Array.from(jobs, (job, index) => this.#buildAt(job, index));
    const seen = new Set<string>();
    const batches: Operation[][] = [];
    let batchBytes = 0;
    for (const { id, txn, bytes } of additions) {
      if (seen.has(id)) continue;
      seen.add(id);
      const batch = batches.at(-1);
      const fits = batch !== undefined && batch.length < BATCH_JOBS_MAX && batchBytes + bytes <= BATCH_BYTES_MAX;
      if (fits) batch.push(op.txn(txn));
      else batches.push([op.txn(txn)]);
      batchBytes = fits ? batchBytes + bytes : bytes;
    }
    return { ids: additions.map(({ id }) => id), batches };
  }

  #buildAt(job: NewJob<unknown>, index: number): Addition {
    if (typeof job !== 'object' || job === null || !('value' in job))
      throw new InvalidArgumentError(`jobs[${index}] must be an object such as { value, id }: got ${describe(job)}`);
    warnOfUnknownOptions('addMany', job, NEW_JOB_FIELDS);
    try {
      return this.#build(job.value, job);
    } catch (cause) {
      if (!(cause instanceof InvalidArgumentError)) throw cause;
      throw new InvalidArgumentError(`jobs[${index}]: ${cause.message}`, { cause });
    }
  }

  #build(value: unknown, { id: chosenId, delayMs = 0, priority = 0, timeoutMs }: AddOptions): Addition {
    const json = toJson(value, "a job's value");
    if (chosenId === '') throw new InvalidArgumentError("a job's id must not be empty: omit id to generate one");
    if (wholeNumber(delayMs, 'delayMs') > DELAY_MS_MAX) {
      throw new InvalidArgumentError(`delayMs must be at most ${DELAY_MS_MAX} (100 years): got ${delayMs}`);
    }
    if (!Number.isInteger(priority) || Math.abs(priority) > PRIORITY_MAX) {
      const expected = `an integer from -${PRIORITY_MAX} to ${PRIORITY_MAX}, and higher numbers start first`;
      throw new InvalidArgumentError(`priority must be ${expected}: got ${describe(priority)}`);
    }
    const keys = this.#keys;
    const keepResultsMs = this.#keepResultsMs;
    const addedMicros = distinctMicros(this.#clock);
    const micros = addedMicros + delayMs * 1_000;
    const id = chosenId ?? generateId(this.#clock, addedMicros, keepResultsMs === undefined ? keys : null);
    const progress = {
      attempts: 0,
      ...(chosenId !== undefined && { named: true as const }),
      ...(priority !== 0 && { priority }),
      ...(timeoutMs !== undefined && { timeoutMs: positive(timeoutMs, 'timeoutMs') }),
      ...(keepResultsMs !== undefined && { keepResultsMs }),
    };
    const body = op.put(keys.body(id), toBody(id, json, { micros, priority }));
    const stateKey =
      delayMs === 0
        ? keys.putWaiting(micros, id, progress)
        : keys.put('delayed', sortableTimestamp(micros), id, progress);
    const txn = { compares: [compare.version(body.key).equals(0)], success: [body, stateKey] };
    return { id, txn, bytes: body.value.length + 3 * body.key.length + OVERHEAD_BYTES };
  }
}

/**
 * Warns about unknown options. BullMQ's `add(name, data)` gets its own warning, because here it would store the name
 * and drop the data.
 */
function warnOfAddMistakes(value: unknown, options: AddOptions): void {
  if (typeof value !== 'string' || !isLikeJobData(options)) {
    warnOfUnknownOptions('add', options, ADD_OPTIONS);
    return;
  }
  const fields = typeof options === 'object' ? unknownNames(options, ADD_OPTIONS).slice(0, 5) : [];
  const ignored = fields.length === 0 ? '' : `, and ignores ${fields.map((name) => `"${name}"`).join(', ')}`;
  const message =
    `add(value, options) takes no job name: it stores the first argument as the job's value${ignored}. ` +
    'Write add({ name, data }); the options are id (a string that deduplicates jobs), delayMs, priority, timeoutMs and signal';
  warnOnce('unknownOption', `add with a name ${fields[0]}`, message);
}

function isLikeJobData(options: AddOptions): boolean {
  if (typeof options !== 'object' || Array.isArray(options)) return true;
  if (options.id !== undefined && typeof options.id !== 'string') return true;
  return unknownNames(options, ADD_OPTIONS).some((name) => intendedOption(name, ADD_OPTIONS) === null);
}
