/**
 * Finds the job that crashes its workers, without failing the jobs that ran beside it.
 *
 * A stall uses up an attempt only if the job was its worker's only one. A job that keeps stalling is a suspect, and runs
 * alone, so that the next crash names the culprit. Only the older half of the workers, the seniors, make room for
 * suspects, so that the queue keeps moving. Every wait has a limit, because other jobs may run for hours.
 */

import { hasCrashedForGood, type JobProgress } from '../../../../api/calls/job-record.ts';
import type { Clock } from '../../../../client/kv/clock.ts';
import type { StateKey } from '../../records/job-keys.ts';
import type { HeldJob } from '../attempt/held-job.ts';
import type { Rule } from '../claim/rules.ts';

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

export type RunningJob = Pick<HeldJob<unknown>, 'id' | 'stalls' | 'claimedAtMs'>;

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

/** Makes the rule for each of a worker's claims. `staying` are the jobs that will still run when the claim commits. */
export class Isolation {
  readonly #clock: Clock;
  readonly #attemptsMax: number;
  /** Null unless the last choice has stopped at a suspect, to wait for the running jobs. */
  #drainsUntilMs: number | null = null;
  /** A junior leaves the suspects up to a revision to the seniors, until a time. */
  #passedOver = { revision: 0, untilMs: Number.NEGATIVE_INFINITY };

  constructor(clock: Clock, attemptsMax: number) {
    this.#clock = clock;
    this.#attemptsMax = attemptsMax;
  }

  /** A senior claims nothing past a suspect, starts it when its other jobs have ended, and claims nothing beside it. */
  seniorRule(staying: readonly RunningJob[]): Rule {
    const nowMs = this.#clock.now();
    const reservedUntilMs = aloneUntilMs(staying);
    const drainsUntilMs = Math.max(this.#drainsUntilMs ?? nowMs + DRAIN_MS, reservedUntilMs);
    this.#drainsUntilMs = null;
    return {
      judge: (job, chosen) => {
        if (!this.#isSuspect(job)) return nowMs < reservedUntilMs ? 'stop' : 'allow';
        if (chosen.length > 0) return 'stop';
        if (staying.length === 0 || nowMs >= drainsUntilMs) return 'takeLast';
        this.#drainsUntilMs = drainsUntilMs;
        return 'stop';
      },
    };
  }

  /**
   * A junior passes over a suspect, unless that is overdue or there is nothing else to do. It keeps no other job out.
   * @param revision  at which the waiting jobs were read
   */
  juniorRule(staying: readonly RunningJob[], revision: number): Rule {
    const runsSuspect = this.#clock.now() < aloneUntilMs(staying);
    let firstSuspect: StateKey | undefined;
    this.#drainsUntilMs = null;
    return {
      judge: (job) => {
        if (!this.#isSuspect(job)) return 'allow';
        if (!runsSuspect && this.#isOverdue(job, revision)) return 'takeLast';
        firstSuspect ??= job;
        return 'skip';
      },
      lastResort: () => (staying.length === 0 ? firstSuspect : undefined),
    };
  }

  /** Starts the wait if the suspect is new. */
  #isOverdue(suspect: StateKey, revision: number): boolean {
    const nowMs = this.#clock.now();
    if (nowMs < this.#passedOver.untilMs) return false;
    if (suspect.revision <= this.#passedOver.revision) return true;
    this.#passedOver = { revision, untilMs: nowMs + OVERDUE_MS };
    return false;
  }

  /** A job without attempts left only fails, and does not run. */
  #isSuspect({ progress }: StateKey): boolean {
    return (progress.stalls ?? 0) >= STALLS_BEFORE_ISOLATION && !hasCrashedForGood(progress, this.#attemptsMax);
  }
}

/** Returns the monotonic time until which a suspect among the jobs should stay alone, or -Infinity. */
function aloneUntilMs(jobs: readonly RunningJob[]): number {
  let untilMs = Number.NEGATIVE_INFINITY;
  for (const { stalls, claimedAtMs } of jobs) {
    if (stalls >= STALLS_BEFORE_ISOLATION)
      untilMs = Math.max(untilMs, claimedAtMs + ALONE_MS * 2 ** (stalls - STALLS_BEFORE_ISOLATION));
  }
  return untilMs;
}
