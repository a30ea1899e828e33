/**
 * Stores the schedules of a cron.
 *
 * A schedule is stored as a job in a queue: the job's id is the cron pattern and time zone, and its body is the next
 * due time. A cron normally has one schedule. During a rolling deploy that changes the pattern or zone it has several,
 * and each worker serves the schedule that it was configured with. These rules keep the runs correct:
 *
 * - Before a run, the worker claims the due time by creating the key `claims/TIME`. If several schedules are due at the
 *   same time, only one of them runs.
 * - Runs do not overlap: a worker waits for runs that live workers claimed earlier.
 * - When a schedule with no live worker is due, a worker of another schedule takes it. That worker runs it only if its
 *   own pattern also matches the time, and deletes the abandoned schedule either way.
 * - Each worker watches its own schedule, and recreates it if it is deleted.
 *
 * A triggered run is one more job in that queue. Any worker takes it and waits for earlier runs, but claims no time.
 *
 * Workers of version 0.2 write no claims, and delete any schedule other than their own when it is due.
 */
import { Cron } from 'croner';
import type { Operation } from '../../../api/kv_pb.ts';
import { InvalidArgumentError, RefusedError } from '../../kv/errors.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import type { KeyValueStore } from '../../kv/key-value-store.ts';
import { compare, op } from '../../kv/operations.ts';
import { keysRead } from '../../kv/results.ts';
import { sortableTimestamp } from '../names.ts';
import type { CompletionPolicy, Job } from '../queue/held-job.ts';
import type { JobFailure } from '../queue/job-failure.ts';
import { backoff, type JobKeys, type JobProgress, type StateKey } from '../queue/job-keys.ts';
import { retryTransient } from '../retry.ts';
import { CronKeys, isTrigger, type LastRun, parseScheduleId } from './cron-keys.ts';

const ATTEMPTS = 5;
const BACKOFF_MS = 1_000;
const RECREATE_PAUSE_MS = 100;
const OVERLAP_POLL_MS = 100;
/** Patterns have a resolution of one second. */
const SECOND_MS = 1_000;

/** Returns the first due time after a given time, or null if there is none. */
type NextTime = (afterMs: number) => number | null;

/** A stored schedule's due time, as read at a revision. */
export interface DueTime {
  readonly dueMs: number;
  readonly revision: number;
}

export class CronSchedule implements CompletionPolicy {
  readonly attempts: number = ATTEMPTS;
  readonly id: string;
  readonly keys: JobKeys;
  readonly #store: KeyValueStore;
  readonly #cronKeys: CronKeys;
  readonly #nextTime: NextTime;
  /** The jobs that this worker holds but does not run, by fencing token, with the reason. */
  readonly #skipped: Map<number, 'late' | 'unclaimed'> = new Map();

  /** @throws InvalidArgumentError */
  constructor(store: KeyValueStore, name: string, pattern: string, timeZone: string) {
    this.#cronKeys = new CronKeys(name);
    this.id = `${pattern} ${timeZone}`;
    this.keys = this.#cronKeys.jobs;
    this.#store = store;
    this.#nextTime = parsePattern(pattern, timeZone);
  }

  /**
   * Stores this worker's schedule unless it already exists. Its due time is the first time after `afterMs` that matches
   * the pattern and that no worker has claimed for a run. Returns null if there is no such time.
   */
  async create(afterMs: number = this.#nowMs()): Promise<DueTime | null> {
    const body = this.keys.body(this.id);
    const dueMs = this.#nextTime(afterMs);
    if (dueMs === null) return null;
    const { succeeded, results, revision } = await this.#store.commit({
      compares: [compare.version(body).equals(0), compare.version(this.#claim(dueMs)).equals(0)],
      success: this.#scheduleAt(dueMs, { attempts: 0 }),
      failure: [op.get(body)],
    });
    if (succeeded) return { dueMs, revision };
    const [existing] = keysRead(results[0]);
    if (existing === undefined) return this.create(Math.max(dueMs, this.#nowMs()));
    return { dueMs: parseDueMs(existing.valueText), revision };
  }

  /**
   * Recreates this worker's schedule whenever it is deleted, until the signal aborts or no future time matches the
   * pattern.
   */
  async keepScheduled(first: DueTime | null, signal: AbortSignal): Promise<void> {
    const { clock } = this.#store;
    for (let pending = first; pending !== null; ) {
      const dueMs = await this.#untilDeleted(pending, signal);
      if (this.#nextTime(dueMs) === null) return;
      await clock.wait(RECREATE_PAUSE_MS, signal);
      pending = await retryTransient(clock, signal, () => this.create(dueMs - SECOND_MS));
    }
  }

  /** Waits until the schedule is deleted, and resolves with its last due time. */
  async #untilDeleted(pending: DueTime, signal: AbortSignal): Promise<number> {
    let { dueMs } = pending;
    try {
      for await (const { kv } of this.#store.watch(this.keys.body(this.id), {
        revision: pending.revision + 1,
        signal,
      })) {
        if (kv === null) break;
        dueMs = parseDueMs(kv.valueText);
      }
      return dueMs;
    } catch (error) {
      if (error instanceof RefusedError && error.code === 'compacted') return this.#nowMs() + SECOND_MS;
      throw error;
    }
  }

  /** Waits until a worker of this schedule registers after `revision`, or until the signal aborts. */
  async untilRegistered(revision: number, signal: AbortSignal): Promise<void> {
    try {
      for await (const { kv } of this.#store.watch(
        { prefix: this.keys.worker() },
        { revision: revision + 1, signal },
      )) {
        if (kv?.valueText === this.id) return;
      }
    } catch {
      // The worker reports any error that lasts.
    }
  }

  /**
   * Waits until the job's run may start. Resolves with false if this worker must skip it.
   * @param lateMs  how long after its due time a scheduled run may start
   */
  async admit(job: Job<string>, lateMs: number): Promise<boolean> {
    const isLate = !isTrigger(job.id) && job.attempt === 1 && this.#nowMs() - Date.parse(job.value) > lateMs;
    if (!isLate && (await this.#claimRun(job))) return true;
    this.#skipped.set(job.token, isLate && job.id === this.id ? 'late' : 'unclaimed');
    return false;
  }

  /**
   * Claims the right to execute the run at the job's due time, so that no other schedule of this cron runs at that time
   * too.
   */
  async #claimRun(job: Job<string>): Promise<boolean> {
    const dueMs = Date.parse(job.value);
    if (job.id !== this.id && !isTrigger(job.id) && !isDue(this.#nextTime, dueMs)) return false;
    const { clock } = this.#store;
    while (await retryTransient(clock, job.signal, () => this.#isEarlierRunActive(job))) {
      await clock.wait(OVERLAP_POLL_MS, job.signal);
    }
    return isTrigger(job.id) || retryTransient(clock, job.signal, () => this.#tryClaim(job, dueMs));
  }

  async #isEarlierRunActive(job: Job<string>): Promise<boolean> {
    const { results } = await this.#store.commit({
      success: [op.get(this.keys.stateKeys('active')), op.get({ prefix: this.keys.worker() })],
    });
    const [active = [], workers = []] = results.map(keysRead);
    const isAlive = (name: string): boolean => workers.some(({ keyText }) => keyText === this.keys.worker(name));
    return active
      .map((kv) => this.keys.read(kv))
      .some(({ revision, ownerOrTime: owner }) => revision < job.token && isAlive(owner));
  }

  async #tryClaim(job: Job<string>, dueMs: number): Promise<boolean> {
    const key = this.#claim(dueMs);
    const { results } = await this.#store.commit({
      success: [op.get(key), op.get({ prefix: this.keys.body('') }), op.get({ prefix: this.keys.worker() })],
    });
    const [[claim] = [], schedules = [], workers = []] = results.map(keysRead);
    if (claim !== undefined) return claim.valueText === job.id;
    if (job.id === this.id && schedules.some((other) => this.#runsWithoutClaim(other, dueMs, workers))) return false;
    const earliestMs = Math.min(dueMs, ...schedules.map(({ valueText }) => parseDueMs(valueText)));
    const claimed = await this.#store.commit({
      compares: [job.holds, compare.version(key).equals(0)],
      success: [op.delete({ from: this.#cronKeys.claims, to: this.#claim(earliestMs) }), op.put(key, job.id)],
      failure: [op.get(key)],
    });
    return claimed.succeeded || keysRead(claimed.results[0])[0]?.valueText === job.id;
  }

  /**
   * Whether a version 0.2 worker has executed, or is about to execute, the run at `dueMs` under another schedule. Those
   * workers write no claim keys, so this is inferred from their schedule and the live workers.
   */
  #runsWithoutClaim(schedule: KeyValue, dueMs: number, workers: readonly KeyValue[]): boolean {
    const id = schedule.keyText.slice(this.keys.body('').length);
    const dedications = workers.map(({ valueText }) => valueText);
    if (id === this.id || dedications.includes(id) || !isDue(parseId(id), dueMs)) return false;
    const hasRun = schedule.version > 1;
    return parseDueMs(schedule.valueText) > dueMs ? hasRun : dedications.includes('');
  }

  done(job: StateKey, body: string): Operation[] {
    const skipped = this.#skipped.get(job.revision);
    this.#skipped.delete(job.revision);
    const advance = this.#advance(job.id, body, { attempts: 0 });
    if (skipped === 'unclaimed') return advance;
    return [...advance, this.#record(job, body, skipped === 'late' ? 'skipped' : 'completed', null)];
  }

  failed(job: StateKey, body: string, failure: JobFailure, isFinal: boolean): Operation[] {
    const { id, progress } = job;
    const record = this.#record(job, body, 'failed', failure.error);
    if (isFinal) return [...this.#advance(id, body, { attempts: 0, ...failure }), record];
    return [this.#delayUntil(this.#nowMs() + backoff(BACKOFF_MS, progress), id, { ...progress, ...failure }), record];
  }

  #record({ id, progress }: StateKey, body: string, outcome: LastRun['outcome'], error: string | null): Operation {
    return this.#cronKeys.putLastRun({
      at: new Date(parseDueMs(body)),
      finishedAt: this.#store.clock.date(),
      outcome,
      error,
      attempt: Math.min(progress.attempts, ATTEMPTS),
      isTriggered: isTrigger(id),
    });
  }

  /**
   * Returns the operations to commit after a run. If `id` is this worker's own schedule, they move it to its next
   * future due time. Otherwise it is an abandoned schedule or a triggered run, and they delete it.
   */
  #advance(id: string, body: string, progress: JobProgress): Operation[] {
    const dueMs = id === this.id ? this.#nextTime(Math.max(parseDueMs(body), this.#nowMs())) : null;
    return dueMs === null ? [op.delete(this.keys.body(id))] : this.#scheduleAt(dueMs, progress);
  }

  #scheduleAt(dueMs: number, progress: JobProgress): Operation[] {
    return [
      op.put(this.keys.body(this.id), JSON.stringify(new Date(dueMs))),
      this.#delayUntil(dueMs, this.id, progress),
    ];
  }

  #delayUntil(atMs: number, id: string, progress: JobProgress): Operation {
    return this.keys.put('delayed', sortableTimestamp(1_000 * atMs), id, progress);
  }

  #claim(dueMs: number): string {
    return this.#cronKeys.claims + new Date(dueMs).toISOString();
  }

  #nowMs(): number {
    return this.#store.clock.date().getTime();
  }
}

/** Returns the first due time of the schedule `id` after a given time, or null if there is none. */
export function nextRunOf(id: string, afterMs: number): number | null {
  return parseId(id)(afterMs);
}

function parseDueMs(body: string): number {
  return Date.parse(JSON.parse(body));
}

function isDue(nextTime: NextTime, atMs: number): boolean {
  return nextTime(atMs - SECOND_MS) === atMs;
}

/**
 * Parses a schedule's id (pattern and time zone) into a function that returns its next due time. If this version cannot
 * parse the id, the schedule is never due.
 */
function parseId(id: string): NextTime {
  const schedule = parseScheduleId(id);
  try {
    return schedule === null ? () => null : parsePattern(schedule.pattern, schedule.timeZone);
  } catch {
    return () => null;
  }
}

function parsePattern(pattern: string, timeZone: string): NextTime {
  try {
    const times = new Cron(pattern, { timezone: timeZone });
    times.nextRun(new Date(0));
    return (afterMs) => times.nextRun(new Date(afterMs))?.getTime() ?? null;
  } catch (error) {
    throw new InvalidArgumentError(
      `invalid cron pattern '${pattern}' or time zone '${timeZone}': ${(error as Error).message}`,
    );
  }
}
