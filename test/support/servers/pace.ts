import { setTimeout } from 'node:timers/promises';

const REST_MS = 200;
const starts = new Set<Promise<unknown>>();

/** Waits for a process, a replica or a user's session to start, and throttles the callers of `pace` meanwhile. */
export function starting<T>(start: Promise<T>): Promise<T> {
  starts.add(start);
  return start.finally(() => starts.delete(start));
}

/**
 * Throttles a load generator between requests while a member starts, so that it does not take CPU from the process that
 * the test waits for. The load runs at full speed while members are killed, stopped and elected.
 */
export async function pace(): Promise<void> {
  if (starts.size > 0) await Promise.race([Promise.allSettled(starts), setTimeout(REST_MS)]);
}
