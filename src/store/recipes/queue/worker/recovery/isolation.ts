/**
 * Finds the job that crashes its workers, without failing the jobs that ran beside it.
 *
 * A stall uses up an attempt only if the job was its worker's only one. A job that keeps stalling is a suspect, and runs
 * alone, so that the next crash names the culprit. Only the older half of the workers, the seniors, make room for
 * suspects, so that the queue keeps moving. Every wait has a limit, because other jobs may run for hours.
 */

import { hasCrashedForGood, type JobProgress } from '../../../../api/calls/job-record.ts';
import type { Clock } from '../../../../client/kv/clock.ts';
import type { Candidate } from '../../records/queue-head.ts';

/** After this many stalls in a row, a job is a suspect. With 1, every job of a killed worker would run alone. */
export const STALLS_BEFORE_ISOLATION = 2;
/** Further stalls always count, so that a job which is never alone cannot crash workers forever. */
const UNCHARGED_STALLS_MAX = 10;
/** How long a senior waits for its other jobs to end before it starts a suspect. */
const DRAIN_MS = 30_000;
/** How long a suspect keeps other jobs out. It doubles with each further stall, so that a slow crash is isolated too. */
const ALONE_MS = 30_000;
/** How long a junior leaves a suspect to the seniors. They may be full or closing. */
const OVERDUE_MS = DRAIN_MS + ALONE_MS;

type Ruling =
  | 'take'
  /** The worker leaves this job, and may take a later one. */
  | 'skip'
  /** The worker leaves this job and all that follow. */
  | 'stop'
  /** The worker takes this job, and leaves all that follow. */
  | 'takeLast';

/** A rule is made for one worker and one step, and sees jobs in the order of the queue. */
export interface IsolationRule {
  /** @param takenCount  the number of jobs that the worker has taken in this step */
  judge(job: Candidate, takenCount: number): Ruling;
  /** Returns a skipped job to take after all, if the queue has no other. */
  lastResort?(): Candidate | undefined;
}

/** The jobs that a worker will still run when the step commits. */
export interface StayingJobs {
  readonly count: number;
  /** The monotonic time until which a suspect among them should stay alone. */
  readonly aloneUntilMs: number;
}

/** Records that the job's worker has died. */
export function afterStall(progress: JobProgress, worker: string, wasAlone: boolean): JobProgress {
  const { stalls = 0, uncharged = 0 } = progress;
  // A job that also crashes in isolation has caused its earlier crashes too.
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

/** Makes the rules for one worker. */
export class Isolation {
  readonly #clock: Clock;
  readonly #workerAttempts: number | undefined;
  /** Null unless the last rule has come to a suspect while other jobs were running. */
  #drainsUntilMs: number | null = null;
  /** A junior leaves the suspects up to a revision to the seniors, until a time. */
  #passedOver = { revision: 0, untilMs: Number.NEGATIVE_INFINITY };

  constructor(clock: Clock, workerAttempts: number | undefined) {
    this.#clock = clock;
    this.#workerAttempts = workerAttempts;
  }

  /** A senior claims nothing past a suspect, starts it when its other jobs have ended, and claims nothing beside it. */
  seniorRule(staying: StayingJobs): IsolationRule {
    const nowMs = this.#clock.now();
    const drainsUntilMs = Math.max(this.#drainsUntilMs ?? nowMs + DRAIN_MS, staying.aloneUntilMs);
    this.#drainsUntilMs = null;
    return {
      judge: (job, takenCount) => {
        if (!this.#isSuspect(job)) return nowMs < staying.aloneUntilMs ? 'stop' : 'take';
        if (takenCount > 0) return 'stop';
        if (staying.count === 0) return 'takeLast';
        // Also once the time is up, because the claim may have to wait for a ping.
        this.#drainsUntilMs = drainsUntilMs;
        return nowMs >= drainsUntilMs ? 'takeLast' : 'stop';
      },
    };
  }

  /**
   * A junior passes over a suspect, unless that is overdue or there is nothing else to do. It keeps no other job out.
   * @param revision  at which the waiting jobs were read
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

  /** Starts the wait if the suspect is new. */
  #isOverdue(suspect: Candidate, revision: number): boolean {
    const nowMs = this.#clock.now();
    if (nowMs < this.#passedOver.untilMs) return false;
    if (suspect.revision <= this.#passedOver.revision) return true;
    this.#passedOver = { revision, untilMs: nowMs + OVERDUE_MS };
    return false;
  }

  /** A job without attempts left only fails, and does not run. */
  #isSuspect({ progress }: Candidate): boolean {
    return (progress.stalls ?? 0) >= STALLS_BEFORE_ISOLATION && !hasCrashedForGood(progress, this.#workerAttempts);
  }
}
