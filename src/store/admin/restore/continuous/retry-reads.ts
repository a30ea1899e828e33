import { setTimeout } from 'node:timers/promises';
import { retry } from '../../../api/calls/retry.ts';
import type { Destination } from '../../../backup/destinations/destination.ts';

/** A destination that has never answered is probably misconfigured, and that should be reported soon. */
const FIRST_RETRIES = { intervalMs: 300, attemptsMax: 4 };
const LATER_RETRIES = { intervalMs: 500, timeoutMs: 60_000 };

/** Returns a destination that retries its reads, so that a long restore outlasts a short outage. */
export function retryReads(destination: Destination): Destination {
  let hasAnswered = false;
  const withRetries = async <T>(request: () => Promise<T>, signal: AbortSignal): Promise<T> => {
    const clock = { sleep: (ms: number) => setTimeout(ms, undefined, { signal }), realNow: () => performance.now() };
    const schedule = hasAnswered ? LATER_RETRIES : FIRST_RETRIES;
    const result = await retry(clock, request, { ...schedule, isRetryable: () => !signal.aborted });
    hasAnswered = true;
    return result;
  };
  return {
    name: destination.name,
    read: (path, signal) => withRetries(() => destination.read(path, signal), signal),
    list: (folder, signal) => withRetries(() => destination.list(folder, signal), signal),
    create: (path, body, signal) => destination.create(path, body, signal),
    remove: (path, signal) => destination.remove(path, signal),
  };
}
