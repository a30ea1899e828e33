/** Decides whether the error that has ended an attempt is the job's fault. */

import { exponentialBackoff } from '../../../../../kernel/backoff.ts';
import type { OutageStreak } from '../../../../api/calls/job-record.ts';
import { NonRetryableError } from '../../../../client/kv/errors.ts';
import type { KeyValueStore } from '../../../../client/kv/key-value-store.ts';
import { isOutageOf, isUnanswered } from '../../../../client/kv/outage-errors.ts';
import type { HeldJob } from './held-job.ts';

/**
 * How long store outages do not count against a job's attempts. Limited, because a job whose own request always times
 * out looks like an outage.
 */
const EXCUSED_FOR_MS = 3_600_000;
/**
 * Retry backoff after an outage. The queue's own backoff is not used: it may be 0, or delay a job for an hour after the
 * store is back.
 */
const OUTAGE_BACKOFF_MS = { first: 1_000, max: 60_000 };
/** Maximum number of wrapped errors to inspect, because getters can make a chain of causes endless. */
const WRAPPED_ERRORS_MAX = 10_000;

export type ErrorVerdict =
  /** The worker has lost its lease. Whether that was a crash or an outage is decided when the job is requeued. */
  | { readonly type: 'leaseLost' }
  /** The worker cannot reach the store either. The job is retried as soon as it can, any number of times. */
  | { readonly type: 'cutOff' }
  /**
   * Only the handler could not reach the store: a shard is down, or an outage ended before the error arrived. The
   * attempt does not count.
   */
  | { readonly type: 'excused'; readonly outage: OutageStreak; readonly delayMs: number }
  | Charged;

/** The error counts against the job's attempt limit. */
export interface Charged {
  readonly type: 'charged';
  readonly isRetryable: boolean;
  /** Whether the attempt counts even if an outage of the worker keeps the failure from being stored. */
  readonly isCertain: boolean;
  readonly outage?: OutageStreak;
}

/**
 * Classifies a handler's error, to decide whether the attempt counts against the limit.
 * @param isCutOff  whether the worker's own requests are getting no responses
 */
export function judgeError(
  store: KeyValueStore,
  job: Pick<HeldJob<unknown>, 'state' | 'outage'>,
  error: unknown,
  isCutOff: boolean,
): ErrorVerdict {
  const isRetryable = !matches(error, (thrown) => thrown instanceof NonRetryableError);
  if (!isRetryable || job.state.name === 'timedOut') return { type: 'charged', isRetryable, isCertain: true };

  // Handlers wrap an abort's reason in many ways, so attribute any error after a lost lease to that loss.
  if (job.state.name === 'leaseLost') return { type: 'leaseLost' };

  const hadNoAnswer = wraps(error, isUnanswered);
  if (hadNoAnswer && isCutOff) return { type: 'cutOff' };
  if (!wraps(error, (each) => isOutageOf(store, each)))
    return { type: 'charged', isRetryable, isCertain: !hadNoAnswer };

  const nowMs = store.clock.date().getTime();
  const { sinceMs = nowMs, attempts = 0 } = job.outage ?? {};
  // The previous worker's clock may have been ahead.
  const outage = { sinceMs: Math.min(sinceMs, nowMs), attempts: attempts + 1 };
  if (nowMs - sinceMs >= EXCUSED_FOR_MS) return { type: 'charged', isRetryable, isCertain: false, outage };
  return {
    type: 'excused',
    outage,
    delayMs: exponentialBackoff(OUTAGE_BACKOFF_MS.first, attempts, OUTAGE_BACKOFF_MS.max),
  };
}

/**
 * Applies a predicate to a thrown value, and returns false if the predicate throws. Even `instanceof` throws for a
 * revoked Proxy.
 */
export function matches(thrown: unknown, test: (thrown: unknown) => boolean): boolean {
  try {
    return test(thrown);
  } catch {
    return false;
  }
}

/** Whether the error, or one that it wraps at any depth, passes the test. */
function wraps(thrown: unknown, test: (error: unknown) => boolean): boolean {
  const errors = new Set([thrown]);
  for (const error of errors) {
    if (matches(error, test)) return true;
    if (errors.size < WRAPPED_ERRORS_MAX) for (const inner of wrappedBy(error)) errors.add(inner);
  }
  return false;
}

/** Returns the cause, and the parts of an `AggregateError` or a `SuppressedError`. Those may be polyfills. */
function wrappedBy(error: unknown): unknown[] {
  if (typeof error !== 'object' || error === null) return [];
  try {
    return [
      ...('cause' in error ? [error.cause] : []),
      ...('errors' in error && Array.isArray(error.errors) ? error.errors : []),
      ...('suppressed' in error && 'error' in error ? [error.error, error.suppressed] : []),
    ];
  } catch {
    return []; // a revoked Proxy, or a getter that throws
  }
}
