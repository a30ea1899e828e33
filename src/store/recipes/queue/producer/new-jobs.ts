/** Validates new jobs, and builds the transactions that add them. */

import type { OptionTypes } from '../../../../kernel/options.ts';
import { describe } from '../../../../kernel/text/describe-value.ts';
import type { FailedJob, JobProgress } from '../../../api/calls/job-record.ts';
import type { Operation } from '../../../api/kv_pb.ts';
import type { Clock } from '../../../client/kv/clock.ts';
import { InvalidArgumentError, InvalidValueError } from '../../../client/kv/errors.ts';
import { toJson } from '../../../client/kv/json-value.ts';
import { compare, op, positive, type Txn, wholeNumber } from '../../../client/kv/operations.ts';
import { checkOptions } from '../../../client/kv/options/check-options.ts';
import { distinctMicros, sortableTimestamp, wallMicros } from '../../names.ts';
import type { ProducerSpan } from '../job-spans.ts';
import { chosenGroup, debounceGroup, debounceIdPrefix } from '../records/debounce-keys.ts';
import { appendToGroup } from '../records/groups.ts';
import { largeBodyBytes, toBody } from '../records/job-body.ts';
import { generateId, toId } from '../records/job-ids.ts';
import { type JobKeys, PRIORITY_MAX, waitingPosition } from '../records/job-keys.ts';
import type { DebouncedJob } from './debounce.ts';

export interface AddOptions {
  /**
   * Deduplicates jobs. Nothing is added if a job with this id exists or completed within the last hour. A number is
   * converted to a string. Default: a new unique id.
   */
  readonly id?: string | undefined;
  /** Delay in milliseconds before the job can start. It is rounded up, and a negative one counts as 0. Default: 0. */
  readonly delayMs?: number | undefined;
  /** Jobs with a higher number start first. An integer from -9,999,999 to 9,999,999. Default: 0. */
  readonly priority?: number | undefined;
  /** Maximum number of attempts. Default: the queue's `attempts`. */
  readonly attempts?: number | undefined;
  /** Time limit for each attempt, in milliseconds. Default: the queue's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
  /**
   * The jobs of a group start in the order in which they were added, and each waits until the one before it has
   * completed, been cancelled or failed for good. With a `groupConcurrency` above 1, they may start in another order.
   * It cannot be combined with `priority`.
   */
  readonly group?: string | undefined;
}

export interface DebounceOption {
  /**
   * Merges the jobs with this key, so that a burst runs once, and the latest value runs last. A job that is waiting or
   * delayed takes the new value, and keeps its id, due time and options. If the key's job is running, one more job starts
   * after it. It cannot be combined with `id` or `group`.
   */
  readonly debounceKey?: string;
}

/** A job for `Queue.addMany`. */
export interface NewJob<T> extends AddOptions {
  readonly value: T;
}

export interface DuplicateOption {
  /** Called with the id of each job that was not added, because a job with that id exists or has completed recently. */
  readonly onDuplicate?: (id: string) => unknown;
}

export interface Addition {
  readonly id: string;
  readonly isIdGenerated: boolean;
  /**
   * Builds the transaction that adds the job if its id is new. Call it just before sending, because it assigns a
   * grouped job's position.
   */
  txn(): Txn;
  /**
   * Null without a `debounceKey`. Otherwise a `Debouncer` adds the job and chooses its id, and `txn` is used only to
   * estimate its size.
   */
  readonly debounced: DebouncedJob | null;
}

export type JobOptions = AddOptions & DebounceOption;

export const JOB_OPTIONS: OptionTypes<JobOptions> = {
  id: 'custom',
  delayMs: 'number',
  priority: 'number',
  attempts: 'number',
  timeoutMs: 'number',
  group: 'custom',
  debounceKey: 'custom',
};
const NEW_JOB_FIELDS: OptionTypes<NewJob<unknown> & DebounceOption> = { value: 'custom', ...JOB_OPTIONS };

export const DELAY_MS_MAX: number = 100 * 365 * 86_400_000;

/** The producer's queue options that are stored with each job. */
type CarriedOptions = Pick<JobProgress, 'keepResultsMs' | 'deadLetter' | 'producer'>;

/** A job's provenance: its trace context, and the failed job if it is a dead letter. */
type Origin = Pick<JobProgress, 'traceparent' | 'deadLetterOf'>;

export class NewJobs {
  readonly #clock: Clock;
  readonly #keys: JobKeys;
  readonly #carried: CarriedOptions;

  constructor(clock: Clock, keys: JobKeys, carried: CarriedOptions) {
    this.#clock = clock;
    this.#keys = keys;
    this.#carried = carried;
  }

  one(value: unknown, options: JobOptions, span: ProducerSpan): Addition {
    const addition = this.#build(toJson(value, "a job's value"), options, span);
    span.describe([knownId(addition)]);
    return addition;
  }

  many(jobs: readonly NewJob<unknown>[], span: ProducerSpan): Addition[] {
    if (!Array.isArray(jobs))
      throw new InvalidArgumentError(`addMany() takes an array such as [{ value }]: got ${describe(jobs)}`);
    const additions = Array.from(jobs, (job, index) => this.#buildAt(job, index, span));
    span.describe(additions.map(knownId));
    return additions;
  }

  /**
   * Returns the writes that add a failed job to this dead-letter queue. The id is new, so they need no compare, and a
   * nested transaction would count towards the limit on operations.
   */
  deadLetter(json: string, progress: JobProgress, deadLetterOf: FailedJob): readonly Operation[] {
    const { traceparent } = progress;
    const group = chosenGroup(progress);
    const addition = this.#build(json, group === undefined ? {} : { group }, { traceparent, deadLetterOf });
    return op.txn(addition.txn()).success;
  }

  #buildAt(job: NewJob<unknown>, index: number, origin: Origin): Addition {
    if (typeof job !== 'object' || job === null)
      throw new InvalidArgumentError(`jobs[${index}] must be an object such as { value, id }: got ${describe(job)}`);
    try {
      checkOptions('a job', job, NEW_JOB_FIELDS);
      return this.#build(toJson(job.value, "a job's value"), job, origin);
    } catch (cause) {
      throw errorOfJob(cause, index);
    }
  }

  #build(json: string, options: JobOptions, { traceparent, deadLetterOf }: Origin): Addition {
    const { id: chosenId, priority = 0, attempts, timeoutMs } = options;
    const delayMs = toDelayMs(options.delayMs);
    if (chosenId === '') throw new InvalidArgumentError("a job's id must not be empty: omit id to generate one");
    if (!Number.isInteger(priority) || Math.abs(priority) > PRIORITY_MAX) {
      const expected = `an integer from -${PRIORITY_MAX} to ${PRIORITY_MAX}, and higher numbers start first`;
      throw new InvalidArgumentError(`priority must be ${expected}: got ${describe(priority)}`);
    }
    const group = options.group === undefined ? undefined : toId(options.group, 'group');
    if (group !== undefined && priority !== 0) {
      const reason = 'because the jobs of a group run in the order in which they were added';
      throw new InvalidArgumentError(`a job with a group must have no priority, ${reason}: got ${priority}`);
    }
    const debounceKey = validDebounceKey(options);
    const keys = this.#keys;
    const [addedMicros, positionMicros] = [wallMicros(this.#clock), distinctMicros(this.#clock)];
    const micros = delayMs === 0 ? positionMicros : addedMicros + delayMs * 1_000;
    const id = chosenId === undefined ? generateId(this.#clock, positionMicros) : toId(chosenId);
    const body = op.put(keys.body(id), toBody(id, json, { micros, priority }));
    const progress: JobProgress = {
      attempts: 0,
      ...(chosenId !== undefined && { named: true as const }),
      ...(priority !== 0 && { priority }),
      ...(timeoutMs !== undefined && { timeoutMs: positive(timeoutMs, 'timeoutMs') }),
      ...(attempts !== undefined && { attemptsMax: positive(attempts, 'attempts') }),
      ...this.#carried,
      addedMicros,
      group,
      deadLetterOf,
      traceparent,
      bodyBytes: largeBodyBytes(body.value),
      dueMicros: (group ?? debounceKey) !== undefined && delayMs > 0 ? micros : undefined,
    };
    const enqueue = (): Operation[] => {
      if (group !== undefined) return appendToGroup(keys, group, id, progress, distinctMicros(this.#clock));
      const put =
        delayMs === 0
          ? keys.put('waiting', waitingPosition(micros, priority), id, progress)
          : keys.put('delayed', sortableTimestamp(micros), id, progress);
      return progress.deadLetter === undefined ? [put] : keys.withIndex(id, put);
    };
    const txn = () => ({ compares: [compare.version(body.key).equals(0)], success: [body, ...enqueue()] });
    const debounced =
      debounceKey === undefined ? null : toDebounced(debounceKey, { json, id, micros: positionMicros, progress });
    return { id, isIdGenerated: chosenId === undefined, txn, debounced };
  }
}

/** Adds the index of the offending job to a validation error of `addMany`. */
export function errorOfJob(cause: unknown, index: number): unknown {
  if (cause instanceof InvalidValueError) return Object.assign(cause, { jobIndex: index });
  if (!(cause instanceof InvalidArgumentError)) return cause;
  return Object.assign(new InvalidArgumentError(`jobs[${index}]: ${cause.message}`, { cause }), { jobIndex: index });
}

function validDebounceKey({ debounceKey, id, group }: JobOptions): string | undefined {
  if (debounceKey === undefined) return undefined;
  const key = toId(debounceKey, 'debounceKey');
  if (id !== undefined) {
    const reason = 'because an id would drop the later values';
    throw new InvalidArgumentError(`a job with a debounceKey must have no id, ${reason}: got ${describe(id)}`);
  }
  if (group !== undefined) {
    const reason = 'because a new value would overtake the jobs that were added before it';
    throw new InvalidArgumentError(`a job with a debounceKey must have no group, ${reason}: got ${describe(group)}`);
  }
  return key;
}

function toDebounced(key: string, job: Omit<DebouncedJob, 'group' | 'idPrefix'>): DebouncedJob {
  const [group, idPrefix] = [debounceGroup(key), debounceIdPrefix(key)];
  return { ...job, group, idPrefix, id: idPrefix + job.id, progress: { ...job.progress, group } };
}

function knownId({ id, debounced }: Addition): string | null {
  return debounced === null ? id : null;
}

/**
 * Normalizes `delayMs`. Accepts a difference of two times, such as `due - Date.now()`, which may be negative or
 * fractional.
 */
export function toDelayMs(delayMs: number = 0): number {
  if (Number.isFinite(delayMs)) return validDelay(Math.max(0, Math.ceil(delayMs)), 'delayMs');
  throw new InvalidArgumentError(`delayMs must be a finite number of milliseconds: got ${describe(delayMs)}`);
}

export function validDelay(delayMs: number, what: string): number {
  if (wholeNumber(delayMs, what) <= DELAY_MS_MAX) return delayMs;
  throw new InvalidArgumentError(`${what} must be at most ${DELAY_MS_MAX} (100 years): got ${delayMs}`);
}
