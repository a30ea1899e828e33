import { setTimeout } from 'node:timers/promises';
import { retry } from '../../../api/calls/retry.ts';
import type { Destination } from '../../../backup/destinations/destination.ts';

/** A request that was sent in an outage may wait for its timeout, so this is longer than the minute that it outlasts. */
const RETRIES = { intervalMs: 500, timeoutMs: 90_000 };

/** Returns a destination that retries its reads, so that a long restore outlasts a short outage. */
export function retryReads(destination: Destination): Destination {
  let hasRead = false;
  const withRetries = async <T>(request: () => Promise<T>, signal: AbortSignal): Promise<T> => {
    const clock = { sleep: (ms: number) => setTimeout(ms, undefined, { signal }), realNow: () => performance.now() };
    // Until an object has been read, a failure probably means a wrong setting, which should be reported soon.
    return await retry(clock, request, { ...RETRIES, isRetryable: () => hasRead && !signal.aborted });
  };
  return {
    name: destination.name,
    async read(path, signal) {
      const object = await withRetries(() => destination.read(path, signal), signal);
      hasRead = true;
      return object;
    },
    list: (folder, signal) => withRetries(() => destination.list(folder, signal), signal),
    create: (path, body, signal) => destination.create(path, body, signal),
    remove: (path, signal) => destination.remove(path, signal),
  };
}
