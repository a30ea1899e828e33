import type { Clock } from '../kv/clock.ts';
import { RefusedError } from '../kv/errors.ts';
import { isUnanswered } from '../kv/outage-errors.ts';
import { StoppedError } from '../kv/stopped.ts';

const RETRY_MS = 100;

/**
 * Retries an idempotent operation until it succeeds, fails with a permanent error, or the signal aborts.
 *
 * @param operation  receives the number of earlier attempts, each of which may have been applied or may still be
 */
export async function retryTransient<T>(
  clock: Clock,
  signal: AbortSignal | undefined,
  operation: (earlierAttempts: number) => Promise<T>,
): Promise<T> {
  for (let earlierAttempts = 0; ; earlierAttempts += 1) {
    try {
      return await operation(earlierAttempts);
    } catch (error) {
      if (!isTransient(error)) throw error;
    }
    await clock.wait(RETRY_MS, signal);
  }
}

/** Whether a retry may succeed. */
export function isTransient(error: unknown): boolean {
  if (error instanceof StoppedError) return false;
  if (error instanceof RefusedError) return error.code === 'noSpace';
  return isUnanswered(error);
}
