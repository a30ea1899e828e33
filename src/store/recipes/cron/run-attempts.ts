/**
 * Decides how often a run is attempted.
 *
 * A run has five attempts, like a job. It gets extra attempts while the retry falls before the next scheduled time, so
 * that a short failure does not drop a rare run. A crash from the fifth attempt on ends the run, because retrying it for
 * a month would keep killing instances. The option `attempts` is the maximum. It does not lift the limit of the next
 * scheduled time, because the retries of one run would then cost the later runs.
 */

import { chargedAttempts, type JobProgress } from '../../api/calls/job-record.ts';
import { backoff } from '../queue/records/job-keys.ts';
import type { FailedAttempt } from '../queue/worker/attempt/attempt-outcome.ts';

const ATTEMPTS = 5;
const BACKOFF_MS = 1_000;

export class RunAttempts {
  /** Number of attempts that every run is allowed, regardless of the next scheduled time. */
  readonly guaranteed: number;
  readonly #max: number | undefined;

  constructor(max: number | undefined) {
    this.guaranteed = Math.min(ATTEMPTS, max ?? ATTEMPTS);
    this.#max = max;
  }

  /**
   * Returns a run's total number of attempts, or infinity if it will be retried and its last attempt is not yet known.
   * @param untilNextMs  time left until the next scheduled time, or null if the run has no next time
   */
  totalFor({ chargedAttempt, hasCrashedForGood }: FailedAttempt, untilNextMs: number | null): number {
    // the claim that only records the failure does not count as an attempt
    if (hasCrashedForGood) return chargedAttempt - 1;
    if (untilNextMs === null) return Math.max(this.#max ?? ATTEMPTS, chargedAttempt);
    const mayHaveExtra = this.#max === undefined || this.#max > Math.max(ATTEMPTS, chargedAttempt);
    const isRetryInTime = retryDelayMs({ attempts: chargedAttempt }) < untilNextMs;
    return mayHaveExtra && isRetryInTime ? Number.POSITIVE_INFINITY : Math.max(this.guaranteed, chargedAttempt);
  }
}

export function retryDelayMs(progress: JobProgress): number {
  return backoff(BACKOFF_MS, progress);
}

export function isExtraAttempt(progress: JobProgress): boolean {
  return chargedAttempts(progress) > ATTEMPTS;
}
