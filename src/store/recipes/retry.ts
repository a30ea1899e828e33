import { type RetryClock, retry } from '../api/calls/retry.ts';
import type { Clock } from '../client/kv/clock.ts';
import { RefusedError } from '../client/kv/errors.ts';
import { isUnanswered } from '../client/kv/outage-errors.ts';
import { StoppedError } from '../client/kv/stopped.ts';

const TRANSIENT_RETRIES = { intervalMs: 100, isRetryable: isTransient };

/**
 * The retry loop of all recipes. Retries transient errors until the operation succeeds or fails permanently, or the
 * signal aborts.
 */
export function retryTransient<T>(
  clock: Clock,
  signal: AbortSignal | undefined,
  operation: (earlierAttempts: number) => Promise<T>,
): Promise<T> {
  return retry(abortable(clock, signal), operation, TRANSIENT_RETRIES);
}

/** Returns a clock whose pauses keep the process alive, and reject with the signal's reason when it aborts. */
export function abortable(clock: Clock, signal: AbortSignal | undefined): RetryClock {
  return { sleep: (delayMs) => clock.wait(delayMs, signal) };
}

/** Whether a retry may succeed. */
export function isTransient(error: unknown): boolean {
  if (error instanceof StoppedError) return false;
  if (error instanceof RefusedError) return error.code === 'noSpace';
  return isUnanswered(error);
}
