/**
 * Stores the schedules of a cron.
 *
 * A schedule is stored as a job in a queue: the job's id is the cron pattern and time zone, and its body is the next
 * due time. A cron normally has one schedule. During a rolling deploy that changes the pattern or zone it has several,
 * and each worker serves the schedule that it was configured with. These rules keep the runs correct:
 *
 * - Before a run, the worker claims the due time by creating the key `claims/TIME`. If several schedules are due at the
 *   same time, only one of them runs.
 * - If several due times have passed, the worker claims the latest. The same transaction stores that time in the body,
 *   so that a retry by any version has the same time, and records the earlier times as skipped.
 * - A schedule that is still due at a time that it has claimed has an unfinished run. That run starts again with the
 *   same time. The number of the attempt does not show this, because a closing worker gives its attempt back.
 * - Runs do not overlap: a worker waits for runs that live workers claimed earlier.
 * - When a schedule with no live worker is due, a worker of another schedule takes it. That worker runs it only if its
 *   own pattern also matches the time or the run is unfinished, and deletes the abandoned schedule either way.
 * - Each worker watches its own schedule, and recreates it if it is deleted.
 *
 * A triggered run is one more job in that queue. Any worker takes it and waits for earlier runs, but claims no time.
 */

import type { LastRun } from '../../api/calls/cron-state.ts';
import { type NextTime, timesOf } from '../../api/calls/cron-times.ts';
import type { Operation } from '../../api/kv_pb.ts';
import { RefusedError } from '../../client/kv/errors.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import { compare, op } from '../../client/kv/operations.ts';
import { keysRead } from '../../client/kv/results.ts';
import { sortableTimestamp } from '../names.ts';
import type { JobKeys, JobProgress, StateKey } from '../queue/records/job-keys.ts';
import type { CompletionPolicy, FailedAttempt } from '../queue/worker/attempt/attempt-outcome.ts';
import type { Job } from '../queue/worker/job.ts';
import type { JobFailure } from '../queue/worker/job-failure.ts';
import { retryTransient } from '../retry.ts';
import { CronKeys, isTrigger, parseSkipped } from './cron-keys.ts';
import { isDue, latestTime, parsePattern, SECOND_MS } from './cron-pattern.ts';
import { isExtraAttempt, type RunAttempts, retryDelayMs } from './run-attempts.ts';
import { includesTime, type SkippedRange, skippedRanges } from './skipped-runs.ts';

const RECREATE_PAUSE_MS = 100;
const OVERLAP_POLL_MS = 100;

/** A worker's decision on whether to run the cron job that it has claimed, and for which time. */
interface Admission {
  /** The job's fencing token. */
  readonly token: number;
  /** `late` if the starting deadline has passed, and `unclaimed` if this schedule must not execute the run. */
  readonly verdict: 'run' | 'late' | 'unclaimed';
  /** The time of the run. It is later than the job's value if due times were missed. */
  readonly atMs: number;
  readonly decidedAtMs: number;
  /** Whether this run was started earlier by a worker that closed and returned the attempt. */
  readonly isResumed?: boolean;
  /** The record of skipped times. Runs do not overlap, so no other worker changes it before this job ends. */
  readonly skipped: readonly SkippedRange[];
  /** Due times already claimed by other runs, in ascending order. */
  readonly claimedMs: readonly number[];
}

/** A stored schedule's due time, as read at a revision. */
export interface DueTime {
  readonly dueMs: number;
  readonly revision: number;
}

export class CronSchedule implements CompletionPolicy {
  readonly attempts: number;
  readonly id: string;
  readonly keys: JobKeys;
  readonly #store: KeyValueStore;
  readonly #cronKeys: CronKeys;
  readonly #nextTime: NextTime;
  readonly #runAttempts: RunAttempts;
  /** The decision on the most recently claimed job. A cron's worker holds one job at a time. */
  #admission: Admission | null = null;

  /** @throws InvalidArgumentError */
  constructor(store: KeyValueStore, name: string, pattern: string, timeZone: string, runAttempts: RunAttempts) {
    this.attempts = runAttempts.guaranteed;
    this.#runAttempts = runAttempts;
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
    for (let pending = first; pending !== null;) {
      const dueMs = await this.#untilDeleted(pending, signal);
      if (this.#nextTime(Math.max(dueMs, this.#nowMs())) === null) return;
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
      // Ignore the error: the worker reports it if it persists.
    }
  }

  /**
   * Waits until the job's run may start. Resolves with false if this worker must skip it.
   * @param lateMs  how long after its due time a scheduled run may start
   */
  async admit(job: Job<string>, lateMs: number): Promise<boolean> {
    const { clock } = this.#store;
    const dueMs = Date.parse(job.value);
    const readClaim = () => retryTransient(clock, job.signal, () => this.#store.get(this.#claim(dueMs)));
    if (this.#chooseTime(job, dueMs) === null && (await readClaim())?.valueText !== job.id) {
      const nowMs = this.#nowMs();
      this.#admission = {
        token: job.token,
        verdict: 'unclaimed',
        atMs: nowMs,
        decidedAtMs: nowMs,
        skipped: [],
        claimedMs: [],
      };
      return false;
    }
    while (await retryTransient(clock, job.signal, () => this.#isEarlierRunActive(job))) {
      await clock.wait(OVERLAP_POLL_MS, job.signal);
    }
    if (isTrigger(job.id)) return true;
    this.#admission = await retryTransient(clock, job.signal, () => this.#claimRun(job, lateMs));
    return this.#admission.verdict === 'run';
  }

  /** Returns the time of the job's run. */
  timeOf(job: Job<string>): Date {
    return new Date(this.#admissionOf(job.token)?.atMs ?? job.value);
  }

  #admissionOf(token: number): Admission | null {
    return this.#admission?.token === token ? this.#admission : null;
  }

  /**
   * Returns the time to run for a job that has been due since `dueMs`. A retry keeps its time. Returns null for an
   * abandoned schedule whose time does not match this worker's pattern.
   */
  #chooseTime({ id, attempt }: Job<string>, dueMs: number): number | null {
    if (isTrigger(id)) return dueMs;
    const untilMs = attempt === 1 ? this.#nowMs() : dueMs;
    const ownMs = latestTime(this.#nextTime, dueMs, untilMs);
    if (id === this.id) return ownMs;
    const abandoned = timesOf(id);
    const isShared = (atMs: number): boolean =>
      isDue(this.#nextTime, atMs) && (atMs === dueMs || isDue(abandoned, atMs));
    const shared = [dueMs, ownMs, latestTime(abandoned, dueMs, untilMs)].filter(isShared);
    return shared.length === 0 ? null : Math.max(...shared);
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

  /** Chooses the time of the run and claims it, so that no other schedule of this cron runs at that time too. */
  async #claimRun(job: Job<string>, lateMs: number): Promise<Admission> {
    const cronKeys = this.#cronKeys;
    const bodyKey = this.keys.body(job.id);
    const { results } = await this.#store.commit({
      success: [
        op.get({ from: this.#claim(Date.parse(job.value)), to: cronKeys.skipped }),
        op.get(cronKeys.skipped),
        op.get({ prefix: this.keys.body('') }),
      ],
    });
    const [claims = [], [record] = [], schedules = []] = results.map(keysRead);
    // The stored body is newer than the job's value if an earlier attempt of this call committed but its response was
    // lost.
    const body = schedules.find(({ keyText }) => keyText === bodyKey);
    const dueMs = body === undefined ? Date.parse(job.value) : parseDueMs(body.valueText);
    const unfinished = claims.find(({ keyText, valueText }) => keyText === this.#claim(dueMs) && valueText === job.id);
    const atMs = unfinished === undefined ? (this.#chooseTime(job, dueMs) ?? dueMs) : dueMs;
    const claimedMs = claims
      .filter((each) => each !== unfinished)
      .map(({ keyText }) => Date.parse(keyText.slice(cronKeys.claims.length)));
    const claim = claims.find(({ keyText }) => keyText === this.#claim(atMs));
    // While this schedule was deleted, another schedule may have advanced past this due time and already deleted its
    // claim on it.
    const hasPassed = (other: KeyValue): boolean =>
      other.keyText > this.#claim(atMs) &&
      other.createRevision < (body?.createRevision ?? 0) &&
      isDue(timesOf(other.valueText), atMs);
    const isTaken = claim === undefined ? claims.some(hasPassed) : claimedMs.includes(atMs);
    const isLate = unfinished === undefined && job.attempt === 1 && this.#nowMs() - atMs > lateMs;
    const verdict = isTaken ? 'unclaimed' : isLate ? 'late' : 'run';

    const toMs = verdict === 'late' ? atMs : atMs - 1;
    const missed = skippedRanges({ schedule: job.id, reason: 'missed', fromMs: dueMs, toMs }, claimedMs);
    const recorded = parseSkipped(record);
    // During a deploy, this schedule may run a time that another schedule recorded as skipped. Remove it from the
    // record.
    const isRevised = verdict === 'run' && recorded.some((range) => includesTime(range, atMs));
    const revise = (range: SkippedRange) => (includesTime(range, atMs) ? skippedRanges(range, [atMs]) : [range]);
    const skipped = [...missed, ...(isRevised ? recorded.flatMap(revise) : recorded)];
    const admission: Admission = { token: job.token, verdict, atMs, decidedAtMs: this.#nowMs(), skipped, claimedMs };
    // If nothing runs, the skipped times are recorded later, in the transaction that advances the schedule.
    if (verdict !== 'run') return admission;

    const earliestMs = Math.min(dueMs, ...schedules.map(({ valueText }) => parseDueMs(valueText)));
    const claimed = await this.#store.commit({
      compares: [
        job.holds,
        compare.modRevision(bodyKey).equals(body?.modRevision ?? 0),
        compare.version(this.#claim(atMs)).equals(claim?.version ?? 0),
      ],
      success: [
        op.delete({ from: cronKeys.claims, to: this.#claim(earliestMs) }),
        op.put(this.#claim(atMs), job.id),
        ...(atMs === dueMs ? [] : [this.#putBody(job.id, atMs)]),
        ...(missed.length > 0 || isRevised ? [cronKeys.putSkipped(skipped)] : []),
      ],
      failure: [op.get(job.holds.key)],
    });
    const isResumed = unfinished !== undefined && job.attempt === 1;
    if (claimed.succeeded) return { ...admission, isResumed, decidedAtMs: this.#nowMs() };
    const isHeld = keysRead(claimed.results[0])[0]?.createRevision === job.token;
    return isHeld ? this.#claimRun(job, lateMs) : { ...admission, verdict: 'unclaimed' };
  }

  done(job: StateKey, body: string): Operation[] {
    const verdict = this.#admissionOf(job.revision)?.verdict ?? 'run';
    const advance = this.#advance(job, body, { attempts: 0 });
    if (verdict === 'unclaimed' || (verdict === 'late' && job.id !== this.id)) return advance;
    return [...advance, this.#record(job, body, verdict === 'late' ? 'skipped' : 'completed', null)];
  }

  attemptsAfter(job: FailedAttempt): number {
    const nextMs = this.#nextTimeAfter(job);
    return this.#runAttempts.totalFor(job, nextMs === null ? null : nextMs - this.#nowMs());
  }

  /**
   * Returns the next scheduled time after a run, or null if there is none. After the run of an abandoned schedule, this
   * worker's pattern applies from the time of the attempt, because its earlier times may predate its deployment.
   */
  #nextTimeAfter({ id, token, value }: FailedAttempt): number | null {
    if (isTrigger(id)) return null;
    const admission = this.#admissionOf(token);
    if (id !== this.id) return this.#nextTime(admission?.decidedAtMs ?? this.#nowMs());
    const atMs = admission?.atMs ?? Date.parse(String(value));
    return Number.isNaN(atMs) ? null : this.#nextTime(atMs); // NaN if the job's body was deleted by hand
  }

  failed(job: StateKey, body: string, failure: JobFailure, isFinal: boolean): Operation[] {
    const { id, progress } = job;
    const record = this.#record(job, body, 'failed', failure.error);
    if (isFinal) return [...this.#advance(job, body, { attempts: 0, ...failure }), record];
    return [this.#delayUntil(this.#nowMs() + retryDelayMs(progress), id, { ...progress, ...failure }), record];
  }

  #record(
    { id, progress, revision }: StateKey,
    body: string,
    outcome: LastRun['outcome'],
    error: string | null,
  ): Operation {
    return this.#cronKeys.putLastRun({
      at: new Date(this.#admissionOf(revision)?.atMs ?? parseDueMs(body)),
      finishedAt: this.#store.clock.date(),
      outcome,
      error,
      attempt: progress.attempts,
      isTriggered: isTrigger(id),
    });
  }

  /**
   * Returns the operations to commit after a run. They move this worker's own schedule to its next due time, and delete
   * an abandoned schedule or a triggered run.
   *
   * If the latest due time passed while the handler was executing, all due times so far are skipped. If it passed
   * earlier, as in an outage before a retry, the schedule stays overdue, so that the missed run is caught up. It also
   * stays overdue after an extra attempt, which must not displace the next run.
   */
  #advance(job: StateKey, body: string, progress: JobProgress): Operation[] {
    const { id, revision } = job;
    const admission = this.#admissionOf(revision);
    const operations: Operation[] = [];
    let afterMs = admission?.atMs ?? parseDueMs(body);
    if (admission?.verdict === 'run') {
      const { atMs, decidedAtMs, isResumed, skipped, claimedMs } = admission;
      const toMs = id === this.id ? latestTime(this.#nextTime, atMs, this.#nowMs()) : atMs;
      if (toMs > Math.max(atMs, decidedAtMs) && !isExtraAttempt(job.progress)) {
        const startMs = isResumed ? atMs : Math.max(atMs, decidedAtMs);
        const ranges = [
          ...skippedRanges({ schedule: id, reason: 'overlap', fromMs: startMs + 1, toMs }, claimedMs),
          ...skippedRanges({ schedule: id, reason: 'missed', fromMs: atMs + 1, toMs: startMs }, claimedMs),
        ];
        operations.push(this.#cronKeys.putSkipped([...ranges, ...skipped]));
        afterMs = toMs;
      }
    } else if (admission !== null && admission.skipped.length > 0) {
      operations.push(this.#cronKeys.putSkipped(admission.skipped));
    }
    const dueMs = id === this.id ? this.#nextTime(afterMs) : null;
    return [...operations, ...(dueMs === null ? [op.delete(this.keys.body(id))] : this.#scheduleAt(dueMs, progress))];
  }

  #scheduleAt(dueMs: number, progress: JobProgress): Operation[] {
    return [this.#putBody(this.id, dueMs), this.#delayUntil(dueMs, this.id, progress)];
  }

  #putBody(id: string, dueMs: number): Operation {
    return op.put(this.keys.body(id), JSON.stringify(new Date(dueMs)));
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

function parseDueMs(body: string): number {
  return Date.parse(JSON.parse(body));
}
