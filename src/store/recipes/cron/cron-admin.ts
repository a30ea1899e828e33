/** Inspects, triggers and removes a cron, from any process. */

import type { OptionTypes } from '../../../kernel/options.ts';
import { type LastRun, parseBody, parseCronState } from '../../api/calls/cron-state.ts';
import { parseScheduleId, timesOf } from '../../api/calls/cron-times.ts';
import { CronError } from '../../client/kv/errors.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import { compare, op } from '../../client/kv/operations.ts';
import { CALL_OPTIONS, type CallOptions, type ReadOptions } from '../../client/kv/options/call-options.ts';
import { checkOptions } from '../../client/kv/options/check-options.ts';
import { toDate } from '../../client/kv/options/date-option.ts';
import { keysRead } from '../../client/kv/results.ts';
import { sortableTimestamp, wallMicros } from '../names.ts';
import { type JobKeys, JobState, type StateKey } from '../queue/records/job-keys.ts';
import { CronKeys, isTrigger, newTriggerId, parseSkipped } from './cron-keys.ts';
import type { SkippedRuns } from './skipped-runs.ts';

/** A cron as returned by `Store.crons`. */
export interface CronStatus {
  readonly name: string;
  /**
   * While a deploy changes the pattern or time zone, this is the newest schedule that a live instance follows. Null if
   * the pattern has no future time and no instance is alive.
   */
  readonly pattern: string | null;
  readonly timeZone: string | null;
  /**
   * The time of the next scheduled run that has not started, or null if there is none. It is in the past if the run is
   * overdue, for example because no instance is alive.
   */
  readonly nextRun: Date | null;
  /** Null until a run has ended. Release 0.2 did not record its runs. */
  readonly lastRun: LastRun | null;
  /** Time of the next retry of a failed run. Absent if no retry is pending, or no instance is alive. */
  readonly retryAt?: Date;
  /** The latest ten ranges of due times that did not run, newest first. Absent if none is recorded. */
  readonly skipped?: readonly SkippedRuns[];
  /** Whether a live instance is executing a run. */
  readonly isRunning: boolean;
  /** When the current attempt started, if it has outlasted three due times and so may be hung. Absent otherwise. */
  readonly overrunningSince?: Date;
  /** Number of live processes that run this cron. One that crashed counts until its `ttlSeconds` have passed. */
  readonly instances: number;
}

export interface TriggerOptions extends CallOptions {
  /**
   * The nominal time of the run, such as that of a missed run: a `Date`, a time with its zone such as
   * `'2027-03-01T03:00:00Z'`, or a day in UTC. It sets only `run.at`: the run starts now, and replaces no scheduled
   * run. Default: now.
   */
  readonly at?: Date | string | undefined;
}

const TRIGGER_OPTIONS: OptionTypes<TriggerOptions> = { at: 'custom', ...CALL_OPTIONS };

/** Maximum number of schedules and triggered runs that one status reads. */
const JOBS_MAX = 128;
/** A run that is still executing after this many further due times is reported as overrunning. */
export const OVERRUN_DUE_TIMES = 3;

/** Reads a cron's status. Returns null if there are no keys below `cron/NAME/`, or if they do not belong to a cron. */
export async function readCronStatus(
  store: KeyValueStore,
  name: string,
  options: ReadOptions,
): Promise<CronStatus | null> {
  const { jobs, lastRun: lastRunKey, skipped: skippedKey } = new CronKeys(name);
  const success = [
    op.get({ prefix: jobs.body('') }, { limit: JOBS_MAX }),
    op.get({ prefix: jobs.worker() }),
    op.get(jobs.stateKeys('active'), { limit: JOBS_MAX }),
    op.get(jobs.stateKeys('delayed'), { limit: JOBS_MAX }),
    op.get(lastRunKey),
    op.get(skippedKey),
  ];
  const { results } = await store.commit({ success }, options);
  const [bodies = [], workers = [], active = [], delayed = [], [last] = [], [ranges] = []] = results.map(keysRead);
  const state = parseCronState(jobs, { bodies, workers, active, delayed, lastRun: last });
  if (state === null) return null;
  const { schedules, dedications, running, lastRun, retryAtMs } = state;
  const nowMs = store.clock.date().getTime();
  // Without a live instance, nothing finishes a run that has started, so the times after it become overdue.
  const nextRuns = schedules.flatMap(({ id, dueMs, hasStarted }) =>
    hasStarted ? (timesOf(id)(dedications.length > 0 ? Math.max(dueMs, nowMs) : dueMs) ?? []) : dueMs,
  );
  const schedule = parseScheduleId(schedules[0]?.id ?? dedications[0] ?? '');
  const skipped = parseSkipped(ranges).map(
    ({ fromMs, toMs, count, reason }): SkippedRuns => ({ from: new Date(fromMs), to: new Date(toMs), count, reason }),
  );
  // Only the oldest claimed run is executing. Later claims wait for it.
  const startMs = running[0] && startOf(jobs.readLeniently(running[0]), jobs, bodies, lastRun);
  const isOverrunning = startMs !== undefined && schedules.some(({ id }) => overrunsAt(id, startMs) <= nowMs);
  return {
    name,
    pattern: schedule?.pattern ?? null,
    timeZone: schedule?.timeZone ?? null,
    nextRun: nextRuns.length === 0 ? null : new Date(Math.min(...nextRuns)),
    lastRun,
    ...(retryAtMs !== null && dedications.length > 0 && { retryAt: new Date(retryAtMs) }),
    ...(skipped.length > 0 && { skipped }),
    isRunning: running.length > 0,
    ...(isOverrunning && { overrunningSince: new Date(startMs) }),
    instances: dedications.length,
  };
}

/**
 * Estimates when a run started: the latest of its claim time, its due time and the end of the previous run. Releases
 * 0.2 and 0.3 stored no claim time. A triggered run is due immediately, whatever its nominal time.
 */
function startOf(run: StateKey, jobs: JobKeys, bodies: readonly KeyValue[], lastRun: LastRun | null): number {
  const [due] = bodies.filter(({ keyText }) => keyText === jobs.body(run.id) && !isTrigger(run.id)).map(parseBody);
  return Math.max(run.progress.startedAtMs ?? 0, due?.getTime() ?? 0, lastRun?.finishedAt.getTime() ?? 0);
}

function overrunsAt(schedule: string, startMs: number): number {
  const nextTime = timesOf(schedule);
  let atMs: number | null = startMs;
  for (let passed = 0; passed < OVERRUN_DUE_TIMES && atMs !== null; passed += 1) atMs = nextTime(atMs);
  return atMs ?? Number.POSITIVE_INFINITY;
}

/** Enqueues a one-off run of the cron, without changing its schedule. */
export async function triggerCron(store: KeyValueStore, name: string, options: TriggerOptions): Promise<void> {
  checkOptions('triggerCron()', options, TRIGGER_OPTIONS);
  const { jobs } = new CronKeys(name);
  const { clock } = store;
  const { signal } = options;
  const at = options.at === undefined ? clock.date() : toDate(options.at, '"at"');
  const id = newTriggerId(clock);
  const workers = { prefix: jobs.worker() };
  const { succeeded } = await store.commit(
    {
      // A value compare on an empty range fails, so this requires at least one live worker.
      compares: [compare.value(workers).notEquals('')],
      success: [
        op.put(jobs.body(id), JSON.stringify(at)),
        jobs.put('waiting', sortableTimestamp(wallMicros(clock)), id, { attempts: 0 }),
      ],
    },
    { signal },
  );
  if (succeeded) return;
  const refused = `cannot trigger cron "${name}"`;
  if ((await readCronStatus(store, name, { signal })) === null) {
    throw new CronError('cronNotFound', `${refused}: there is no cron with this name; list the crons to check it`);
  }
  throw new CronError('cronNoInstance', `${refused}: no live process runs it; start one first`);
}

export async function removeCron(store: KeyValueStore, name: string, options: CallOptions): Promise<boolean> {
  checkOptions('removeCron()', options, CALL_OPTIONS);
  const { jobs, claims, lastRun } = new CronKeys(name);
  const { signal } = options;
  if ((await readCronStatus(store, name, { signal })) === null) return false;
  const workers = { prefix: jobs.worker() };
  const own = [
    ...JobState.map((state) => jobs.stateKeys(state)),
    { prefix: jobs.body('') },
    { prefix: claims },
    lastRun,
  ];
  const { succeeded, results } = await store.commit(
    {
      compares: [compare.version(workers).equals(0)],
      success: own.map((keys) => op.delete(keys)),
      failure: [op.get(workers, { keysOnly: true })],
    },
    { signal },
  );
  if (succeeded) return results.some((result) => result.type === 'delete' && result.deleted > 0);
  const { length } = keysRead(results[0]);
  throw new CronError(
    'cronInUse',
    `cannot remove cron "${name}": ${length === 1 ? '1 live process runs' : `${length} live processes run`} it; ` +
      'stop every instance first, and after a crash wait for its ttlSeconds',
  );
}
