/** Decides whether the error that has ended an attempt is the job's fault. */

import { exponentialBackoff } from '../../../../../kernel/backoff.ts';
import type { OutageStreak } from '../../../../api/calls/job-record.ts';
import { NonRetryableError } from '../../../../client/kv/errors.ts';
import type { KeyValueStore } from '../../../../client/kv/key-value-store.ts';
import { isOutageOf, isUnanswered } from '../../../../client/kv/outage-errors.ts';
import type { HeldJob } from './held-job.ts';

/** A request of the job's own that always times out looks like an outage, so an outage is an excuse only for this long. */
const EXCUSED_FOR_MS = 3_600_000;
/** Not the queue's own backoff, which may be 0, or keep a job waiting for an hour after the store is back. */
const OUTAGE_BACKOFF_MS = { first: 1_000, max: 60_000 };
/** Getters can make a chain of causes endless. */
const WRAPPED_ERRORS_MAX = 10_000;

export type ErrorVerdict =
  /** The worker has lost its lease. Whether that was a crash or an outage is decided when the job is requeued. */
  | { readonly type: 'leaseLost' }
  /** The worker gets no answers either, so the job runs again as soon as it does, any number of times. */
  | { readonly type: 'cutOff' }
  /** The store did not answer the handler: a shard is down, or an outage was over before the error arrived. */
  | { readonly type: 'excused'; readonly outage: OutageStreak; readonly delayMs: number }
  | Charged;

/** The error uses up an attempt. */
export interface Charged {
  readonly type: 'charged';
  readonly isRetryable: boolean;
  /** Whether the attempt counts even if an outage of the worker keeps the failure from being stored. */
  readonly isCertain: boolean;
  readonly outage?: OutageStreak;
}

/** @param isCutOff  whether the worker's own requests are getting no answers */
export function judgeError(
  store: KeyValueStore,
  job: Pick<HeldJob<unknown>, 'state' | 'outage'>,
  error: unknown,
  isCutOff: boolean,
): ErrorVerdict {
  const isRetryable = !matches(error, (thrown) => thrown instanceof NonRetryableError);
  if (!isRetryable || job.state.name === 'timedOut') return { type: 'charged', isRetryable, isCertain: true };

  // Handlers wrap the reason of an abort in many ways, so any later error is taken for its effect.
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

/** Tests what a handler threw. That may be a revoked Proxy, for which even `instanceof` throws. */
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
