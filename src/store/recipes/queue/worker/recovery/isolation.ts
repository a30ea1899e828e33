/**
 * Finds the poison job that crashes its workers, without failing the jobs that ran beside it.
 *
 * A stall uses up an attempt only if the job was its worker's only one. A job that keeps stalling is a **suspect**, and
 * runs alone, so that the next crash identifies the cause. Only the older half of the workers, the **seniors**, drain
 * their other jobs to run suspects, so that the queue keeps moving. The others are **juniors**. Every wait has a
 * timeout, because other jobs may run for hours.
 */

import { hasCrashedForGood, type JobProgress } from '../../../../api/calls/job-record.ts';
import type { Clock } from '../../../../client/kv/clock.ts';
import type { Candidate } from '../../records/queue-head.ts';

/**
 * Number of consecutive stalls after which a job is suspected of crashing workers, and runs alone. With 1, every job of
 * a killed worker would run alone.
 */
export const STALLS_BEFORE_ISOLATION = 2;
/**
 * Beyond this many consecutive stalls, each stall uses up an attempt, so that a job which never runs alone cannot crash
 * workers forever.
 */
const UNCHARGED_STALLS_MAX = 10;
/** How long a senior worker waits for its other jobs to finish before it starts a job suspected of crashing workers. */
const DRAIN_MS = 30_000;
/**
 * How long a job suspected of crashing workers runs alone. Doubles with each further stall, so that a slow crash is
 * isolated too.
 */
const ALONE_MS = 30_000;
/** How long a junior (newer) worker leaves a suspect job to the senior workers, which may be full or closing. */
const OVERDUE_MS = DRAIN_MS + ALONE_MS;

type Ruling =
  | 'take'
  /** The worker skips this job, and may take a later one. */
  | 'skip'
  /** The worker takes neither this job nor any later one. */
  | 'stop'
  /** The worker takes this job, but no later one. */
  | 'takeLast';

/** Decides which jobs one worker may take in one dispatch step. It is called with the jobs in queue order. */
export interface IsolationRule {
  /**
   * Decides whether the worker takes this job.
   * @param takenCount  the number of jobs that the worker has taken in this step
   */
  judge(job: Candidate, takenCount: number): Ruling;
  /** Returns a skipped job to take after all, if the queue has no other. */
  lastResort?(): Candidate | undefined;
}

/** The jobs that a worker will still run when the step commits. */
export interface StayingJobs {
  readonly count: number;
  /** Monotonic time until which a running job that is suspected of crashing workers should run alone. */
  readonly aloneUntilMs: number;
}

/** Records that the job's worker has died. */
export function afterStall(progress: JobProgress, worker: string, wasAlone: boolean): JobProgress {
  const { stalls = 0, uncharged = 0 } = progress;
  // A job that also crashes its worker in isolation is charged for its earlier stalls too.
  const isCulprit = wasAlone && stalls >= STALLS_BEFORE_ISOLATION;
  const excused = progress.outage?.attempts ?? 0;
  const unchargedStalls = Math.min(stalls, Math.max(0, uncharged - excused));
  const charged = isCulprit ? 1 + unchargedStalls : Number(wasAlone || stalls >= UNCHARGED_STALLS_MAX);
  return { ...progress, stalls: stalls + 1, uncharged: uncharged + 1 - charged, lastStall: { worker, charged } };
}

/** Returns for how long after its claim a job should run alone. */
export function aloneMs(stalls: number = 0): number {
  return stalls < STALLS_BEFORE_ISOLATION ? 0 : ALONE_MS * 2 ** (stalls - STALLS_BEFORE_ISOLATION);
}

/** Creates the crash-isolation rules for one worker. */
export class Isolation {
  readonly #clock: Clock;
  readonly #workerAttempts: number | undefined;
  /**
   * Deadline for draining the worker's other jobs before it starts a suspect job. Null unless the last step found such
   * a job while others were running.
   */
  #drainsUntilMs: number | null = null;
  /** A junior worker leaves suspect jobs written up to `revision` to the senior workers until `untilMs`. */
  #passedOver = { revision: 0, untilMs: Number.NEGATIVE_INFINITY };

  constructor(clock: Clock, workerAttempts: number | undefined) {
    this.#clock = clock;
    this.#workerAttempts = workerAttempts;
  }

  /**
   * Returns the rule for a senior worker. It claims no job queued behind a suspect job, starts the suspect when its
   * other jobs have finished, and runs it alone.
   */
  seniorRule(staying: StayingJobs): IsolationRule {
    const nowMs = this.#clock.now();
    const drainsUntilMs = Math.max(this.#drainsUntilMs ?? nowMs + DRAIN_MS, staying.aloneUntilMs);
    this.#drainsUntilMs = null;
    return {
      judge: (job, takenCount) => {
        if (!this.#isSuspect(job)) return nowMs < staying.aloneUntilMs ? 'stop' : 'take';
        if (takenCount > 0) return 'stop';
        if (staying.count === 0) return 'takeLast';
        // Keep the deadline even after it has passed, because the claim may have to wait for a ping.
        this.#drainsUntilMs = drainsUntilMs;
        return nowMs >= drainsUntilMs ? 'takeLast' : 'stop';
      },
    };
  }

  /**
   * Returns the rule for a junior worker. It skips a suspect job, unless that is overdue or there is no other job. It
   * does not run suspects alone.
   * @param revision  the revision at which the waiting jobs were read
   */
  juniorRule(staying: StayingJobs, revision: number): IsolationRule {
    let firstSuspect: Candidate | undefined;
    this.#drainsUntilMs = null;
    return {
      judge: (job) => {
        if (!this.#isSuspect(job)) return 'take';
        if (this.#clock.now() >= staying.aloneUntilMs && this.#isOverdue(job, revision)) return 'takeLast';
        firstSuspect ??= job;
        return 'skip';
      },
      lastResort: () => (staying.count === 0 ? firstSuspect : undefined),
    };
  }

  /** Whether a suspect job has waited too long for a senior worker. Starts the timer if the suspect is new. */
  #isOverdue(suspect: Candidate, revision: number): boolean {
    const nowMs = this.#clock.now();
    if (nowMs < this.#passedOver.untilMs) return false;
    if (suspect.revision <= this.#passedOver.revision) return true;
    this.#passedOver = { revision, untilMs: nowMs + OVERDUE_MS };
    return false;
  }

  /**
   * Whether a job must run in isolation. False if it has no attempts left, because it is then failed without running.
   */
  #isSuspect({ progress }: Candidate): boolean {
    return (progress.stalls ?? 0) >= STALLS_BEFORE_ISOLATION && !hasCrashedForGood(progress, this.#workerAttempts);
  }
}
