/**
 * The stored forms of a job's state and of its outcome.
 *
 * The fields that were added after 0.3 are stored as the value of a first `attempts` member, on a line of its own, which
 * `JSON.parse` replaces with the second. That hid them from 0.3, and stored jobs and workers of 0.10 have this form:
 *
 *     {"attempts":{"group":"a"},
 *     "attempts":2,"named":true}
 */
import {
  anything,
  count,
  type Fields,
  finite,
  oneOf,
  open,
  optional,
  record,
  type Schema,
  scalar,
  text,
} from '../../../kernel/data/schema.ts';
import { loadStored } from '../../../kernel/data/stored.ts';
import { errorMessage } from '../../../kernel/realms.ts';

/** The length to which a job's `error` is cut. */
export const ERROR_LENGTH_MAX = 1_000;

const DEFAULT_ATTEMPTS = 5;

/** The job whose failure added a job to a dead-letter queue. */
export interface FailedJob {
  readonly queue: string;
  readonly id: string;
  /** The message of its last error. */
  readonly error: string;
}

/**
 * Fields that both a job's state key and its outcome record. They are missing if release 0.2 or 0.3 last moved the job.
 */
export interface JobHistory {
  readonly group?: string | undefined;
  readonly addedMicros?: number | undefined;
  /** `startedAtMs`, `finishedAtMs` and `worker` describe the latest attempt. */
  readonly startedAtMs?: number | undefined;
  readonly finishedAtMs?: number | undefined;
  readonly worker?: string | undefined;
}

/** The options that a producer and a worker can both give to a queue. Only those that were given are set. */
export interface RunOptions {
  readonly attempts?: number | undefined;
  readonly backoffMs?: number | undefined;
  readonly backoffMaxMs?: number | undefined;
  readonly backoffJitter?: number | undefined;
  readonly timeoutMs?: number | undefined;
  readonly rateLimit?: { readonly limit: number; readonly windowMs: number } | undefined;
  readonly groupConcurrency?: number | undefined;
}

interface NewerProgress extends JobHistory {
  /** The `attempts` option that was given to `add`. It overrides the worker's option. */
  readonly attemptsMax?: number | undefined;
  /** The options of the producer's queue, if it has any. Each is a default that the worker's own option overrides. */
  readonly producer?: RunOptions | undefined;
  /** The producer's `deadLetter`, if it has one. */
  readonly deadLetter?: string | undefined;
  readonly deadLetterOf?: FailedJob | undefined;
  /** Size of the job's value in bytes. Set only for a large value. */
  readonly bodyBytes?: number | undefined;
  /** When a delayed job of a group is due. */
  readonly dueMicros?: number | undefined;
  /** Number of consecutive attempts whose worker died. */
  readonly stalls?: number | undefined;
  /**
   * Number of attempts that do not count against the limit, because an outage or another job's crash may have ended
   * them.
   */
  readonly uncharged?: number | undefined;
  readonly lastStall?: Stall | undefined;
  /** Set if the latest attempts failed because the store did not respond to their handler's calls. */
  readonly outage?: OutageStreak | undefined;
  /**
   * Grace period in which the worker can still report an outage after its lease expires. Set only during what may be
   * the last attempt.
   */
  readonly graceMs?: number | undefined;
  /** Set by `retryAfter`: when the job is due, it goes to the end of the queue. */
  readonly isPostponed?: true | undefined;
  /** The span of the call that added the job, as a W3C Trace Context header. */
  readonly traceparent?: string | undefined;
}

interface Stall {
  readonly worker: string;
  /** Number of attempts that the stall has used up. */
  readonly charged: number;
}

export interface OutageStreak {
  /** The wall-clock time at which the first of the attempts failed. */
  readonly sinceMs: number;
  readonly attempts: number;
}

interface OlderProgress {
  /** Number of attempts started since the job was added or manually retried. */
  readonly attempts: number;
  /** The message of the last error. */
  readonly error?: string;
  /** The stack trace of the last error. */
  readonly stack?: string | undefined;
  /** Set if the caller chose the job's id. Such an id is kept for deduplication after the job completes. */
  readonly named?: true;
  /** The job's priority. Absent for the default, 0. */
  readonly priority?: number | undefined;
  readonly timeoutMs?: number | undefined;
  /** The producer's `keepResultsMs`. Older producers may leave it out. */
  readonly keepResultsMs?: number | undefined;
  /** The last value that the handler passed to `job.progress()`. */
  readonly reported?: unknown;
}

/** A job's retry state and options, stored as the value of its state key. */
export interface JobProgress extends OlderProgress, NewerProgress {}

interface OlderOutcome {
  /** The job's final state. `discarded` means that it had failed, and was then removed. */
  readonly state: 'completed' | 'cancelled' | 'discarded';
  readonly attempts: number;
  readonly result?: unknown;
  /** Why the result of a completed job is not stored, or the last error of a discarded job. */
  readonly error?: string | undefined;
  /** The last value that the handler passed to `job.progress()`. */
  readonly reported?: unknown;
}

export interface JobOutcome extends OlderOutcome, JobHistory {}

interface TextKeyValue {
  readonly keyText: string;
  readonly valueText: string;
}

interface Format<Value> {
  write(value: Value): string;
  /** @throws StoredFormatError or SyntaxError */
  read(kv: TextKeyValue): Value;
}

const HISTORY: Fields<JobHistory> = {
  group: ['group', optional(text)],
  addedMicros: ['added', optional(count)],
  startedAtMs: ['started', optional(count)],
  finishedAtMs: ['finished', optional(count)],
  worker: ['worker', optional(text)],
};

const failedJobV1 = record<FailedJob>({ queue: ['queue', text], id: ['id', text], error: ['error', text] });

const isPositive = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) > 0;
const positive = scalar<number>('a whole number from 1', isPositive);
const duration = scalar<number>('a number above 0', (value) => Number.isFinite(value) && Number(value) > 0);

const runOptionsV1 = record<RunOptions>({
  attempts: ['attempts', optional(positive)],
  backoffMs: ['backoff', optional(count)],
  backoffMaxMs: ['backoffMax', optional(count)],
  backoffJitter: ['jitter', optional(finite)],
  timeoutMs: ['timeout', optional(positive)],
  rateLimit: ['rate', optional(record({ limit: ['limit', positive], windowMs: ['window', duration] }))],
  groupConcurrency: ['groups', optional(positive)],
});

export const progressFormat: Format<JobProgress> = format(
  'job state key',
  record<OlderProgress>({
    attempts: ['attempts', count],
    // Any type is accepted, because 0.2 stores an error's `message`, which a handler can set to a non-string.
    error: ['error', scalar('any value', () => true)],
    stack: ['stack', optional(text)],
    named: ['named', optional(oneOf(true))],
    priority: ['priority', optional(finite)],
    timeoutMs: ['timeoutMs', optional(count)],
    keepResultsMs: ['keepResultsMs', optional(count)],
    reported: ['progress', anything],
  }),
  record<NewerProgress>({
    ...HISTORY,
    attemptsMax: ['attemptsMax', optional(positive)],
    producer: ['producer', optional(runOptionsV1)],
    deadLetter: ['deadLetter', optional(text)],
    deadLetterOf: ['deadLetterOf', optional(failedJobV1)],
    bodyBytes: ['bytes', optional(count)],
    dueMicros: ['due', optional(count)],
    stalls: ['stalls', optional(count)],
    uncharged: ['uncharged', optional(count)],
    lastStall: ['stall', optional(record<Stall>({ worker: ['worker', text], charged: ['charged', count] }))],
    outage: ['outage', optional(record<OutageStreak>({ sinceMs: ['since', count], attempts: ['attempts', count] }))],
    graceMs: ['grace', optional(count)],
    isPostponed: ['postponed', optional(oneOf(true))],
    traceparent: ['traceparent', optional(text)],
  }),
);

/**
 * Parses a job's state. A damaged value yields a state that holds the parse error, so that the job can still be run and
 * removed.
 */
export function readProgressLeniently(kv: TextKeyValue): JobProgress {
  try {
    return progressFormat.read(kv);
  } catch (error) {
    return { attempts: 0, error: errorMessage(error).slice(0, ERROR_LENGTH_MAX) };
  }
}

export const outcomeFormat: Format<JobOutcome> = format(
  'job outcome',
  record<OlderOutcome>({
    state: ['state', oneOf('completed', 'cancelled', 'discarded')],
    attempts: ['attempts', count],
    result: ['result', anything],
    error: ['error', optional(text)],
    reported: ['progress', anything],
  }),
  record<JobHistory>(HISTORY),
);

function format<Older extends object, Newer>(
  what: string,
  older: Schema<Older>,
  newer: Schema<Newer>,
): Format<Older & Newer> {
  const start = '{"attempts":';
  const lenient = open(newer);
  // Hot path: the description of the key is built only for an error.
  const load = <T>(schema: Schema<T>, kv: TextKeyValue, stored: unknown): T =>
    schema.check(stored, 'refuse') === null
      ? schema.load(stored)
      : loadStored(schema, `${what} ${JSON.stringify(kv.keyText)}`, stored);
  return {
    write(value) {
      const [known, added] = [JSON.stringify(older.save(value)), JSON.stringify(newer.save(value))];
      return added === '{}' ? known : `${start}${added},\n${known.slice(1)}`;
    },
    read(kv) {
      const json = kv.valueText;
      const end = json.startsWith(`${start}{`) ? json.indexOf(',\n') : -1;
      const known = load(older, kv, JSON.parse(end < 0 ? json : `{${json.slice(end + 1)}`));
      const added = load(lenient, kv, end < 0 ? {} : JSON.parse(json.slice(start.length, end)));
      return Object.assign(known, added);
    },
  };
}

/** @param workerAttempts  the worker's option, if it has one */
export function attemptsMaxOf({ attemptsMax, producer }: JobProgress, workerAttempts: number | undefined): number {
  return attemptsMax ?? workerAttempts ?? producer?.attempts ?? DEFAULT_ATTEMPTS;
}

/** Whether a job's worker died during its last attempt. Such a job is claimed only to store its failure. */
export function hasCrashedForGood(waiting: JobProgress, workerAttempts: number | undefined): boolean {
  return (waiting.stalls ?? 0) > 0 && chargedAttempts(waiting) >= attemptsMaxOf(waiting, workerAttempts);
}

/** Returns the number of attempts that count against the limit. */
export function chargedAttempts({ attempts, uncharged = 0 }: JobProgress): number {
  return attempts - uncharged;
}

/** Returns the state with the latest attempt excluded from the attempt limit. */
export function withoutCharge(progress: JobProgress): JobProgress {
  return { ...progress, uncharged: (progress.uncharged ?? 0) + 1 };
}

/** Resets a job's attempt counters. */
export function withAllAttempts(progress: JobProgress): JobProgress {
  return { ...progress, attempts: 0, uncharged: undefined, outage: undefined };
}
