import type { OptionTypes } from '../../../kernel/options.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import { op, positive } from '../../client/kv/operations.ts';
import { checkOptions, requireFunction } from '../../client/kv/options/check-options.ts';
import { describeRecipe } from '../../client/kv/scope.ts';
import { inBackground } from '../../client/kv/traces.ts';
import { warn } from '../../client/kv/warnings.ts';
import { traceCronRun } from '../queue/job-spans.ts';
import type { Job } from '../queue/worker/job.ts';
import { QueueWorker, type Worker } from '../queue/worker/worker.ts';
import { CronSchedule } from './cron-schedule.ts';
import { RunAttempts } from './run-attempts.ts';

export interface CronOptions {
  /**
   * IANA time zone in which the pattern is evaluated, such as `Europe/Paris`. An abbreviation such as `BST` or `EST` is
   * refused. Default: `UTC`, because machines may have different local zones.
   */
  readonly timeZone?: string | undefined;
  /**
   * Skips a run that cannot start within this many seconds of its scheduled time, for example because all instances
   * were down. Default: no deadline. After an outage, only the latest missed run is caught up.
   */
  readonly startingDeadlineSeconds?: number | undefined;
  /**
   * Maximum number of attempts per run. After the fifth, a scheduled run is retried only while the retry falls before the
   * next scheduled time. Default: no maximum, and 5 for a trigger or a run without a next time.
   */
  readonly attempts?: number | undefined;
  /**
   * Time limit for each attempt at a run, in milliseconds. After it the run's signal aborts, and the attempt has failed.
   * A handler that ignores its signal can then overlap with later runs. Default: no limit.
   */
  readonly timeoutMs?: number | undefined;
  /**
   * TTL of the worker's lease. If the process crashes during a run, another process retries the run after this time.
   * Default: 10.
   */
  readonly ttlSeconds?: number | undefined;
  /**
   * Called when a run throws, and with an undefined `run` when an error stops the cron. Default: emits a process
   * warning.
   */
  readonly onError?: (error: unknown, run: Run | undefined) => unknown;
}

/** One run of a cron. */
export interface Run extends Pick<Job<never>, 'attempt' | 'signal' | 'holds' | 'token' | 'done' | 'transact'> {
  /** The time for which the run was scheduled, or the `at` of `triggerCron`, which by default is the time of that call. */
  readonly at: Date;
}

const CRON_OPTIONS: OptionTypes<CronOptions> = {
  timeZone: 'string',
  startingDeadlineSeconds: 'number',
  attempts: 'number',
  timeoutMs: 'number',
  ttlSeconds: 'number',
  onError: 'function',
};

/** Each store's crons by name. The value is null while the cron is starting. */
const openCrons = new WeakMap<KeyValueStore, Map<string, QueueWorker<string> | null>>();

/** Starts a worker for a queue whose only jobs are the cron's schedules. See `CronSchedule`. */
export async function cron(
  store: KeyValueStore,
  name: string,
  pattern: string,
  work: (run: Run) => unknown,
  options: CronOptions,
): Promise<Worker> {
  requireFunction('the work of cron()', work);
  checkOptions('cron()', options, CRON_OPTIONS);
  const crons = openCrons.get(store) ?? new Map<string, QueueWorker<string> | null>();
  openCrons.set(store, crons);
  // Two crons of one name would count as two instances, and each run would go to only one of their functions.
  if (crons.has(name) && !crons.get(name)?.isClosing) {
    const remedy = 'give each cron its own name, or close the first one';
    throw new InvalidArgumentError(`${describeRecipe(store, 'cron', name)} is already open on this store: ${remedy}`);
  }
  crons.set(name, null);
  try {
    const worker = await startWorker(store, name, pattern, work, options);
    crons.set(name, worker);
    worker.signal.addEventListener('abort', () => crons.get(name) === worker && crons.delete(name), { once: true });
    return worker;
  } catch (error) {
    crons.delete(name);
    throw error;
  }
}

async function startWorker(
  store: KeyValueStore,
  name: string,
  pattern: string,
  work: (run: Run) => unknown,
  options: CronOptions,
): Promise<QueueWorker<string>> {
  const { timeZone = 'UTC', startingDeadlineSeconds, attempts, timeoutMs, ttlSeconds = 10, onError } = options;
  positive(ttlSeconds, 'ttlSeconds');
  if (startingDeadlineSeconds !== undefined) positive(startingDeadlineSeconds, 'startingDeadlineSeconds');
  if (attempts !== undefined) positive(attempts, 'attempts');
  if (timeoutMs !== undefined) positive(timeoutMs, 'timeoutMs');
  const lateMs = 1_000 * (startingDeadlineSeconds ?? Number.POSITIVE_INFINITY);
  const schedule = new CronSchedule(store, name, pattern, timeZone, new RunAttempts(attempts));
  const pending = await schedule.create();
  const label = describeRecipe(store, 'cron', name);
  if (pending === null) {
    warn('cronNeverRuns', `${label} will never run: no future time in ${timeZone} matches the pattern '${pattern}'`);
  }
  const revision = pending?.revision ?? (await store.commit({ success: [op.count(schedule.keys.worker())] })).revision;
  const worker = new QueueWorker<string>(store, schedule.keys, {
    label,
    ttlSeconds,
    concurrency: 1,
    completion: schedule,
    dedicatedTo: schedule.id,
    async handler(job) {
      if (!(await inBackground(() => schedule.admit(job, lateMs)))) return;
      // Apply the timeout here, because the worker's own timeout would include the wait for an earlier run.
      await traceCronRun(name, job, () => job.run(() => work(toRun(job, schedule)), timeoutMs));
    },
    onError: onError && ((error, job) => onError(error, job && toRun(job, schedule))),
    background: (signal) => schedule.keepScheduled(pending, signal),
  });
  // Wait until this instance has registered, so that `crons`, `triggerCron` and `removeCron` see it once this call
  // resolves. In an outage, stop waiting after the TTL. The worker itself keeps retrying.
  const outage = new AbortController();
  const stopTimer = store.clock.after(1_000 * ttlSeconds, () => outage.abort());
  await inBackground(() => schedule.untilRegistered(revision, AbortSignal.any([worker.signal, outage.signal])));
  stopTimer();
  return worker;
}

function toRun(job: Job<string>, schedule: CronSchedule): Run & { toJSON(): object } {
  const { attempt, signal, holds, token } = job;
  const at = schedule.timeOf(job);
  const done: Run['done'] = (...operations) => job.done(...operations);
  const transact: Run['transact'] = (...given) => job.transact(...given);
  return { at, attempt, signal, holds, token, done, transact, toJSON: () => ({ at, attempt, token }) };
}
