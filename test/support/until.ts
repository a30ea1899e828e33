import { setTimeout } from 'node:timers/promises';

/**
 * Timeout of a wait. It is longer than any slow machine needs, but shorter than the test timeout, so that the error
 * names the unmet condition.
 */
export const PATIENCE_MS = 240_000;
/** Backoff between polls, because each poll may open a connection to every member. */
const PAUSE_MS = { first: 20, most: 200, growth: 1.3 };

/**
 * Polls until a value is available, and returns it.
 *
 * @param look  returns the value, or undefined while it is not available
 * @param missing  describes what was awaited, for the timeout error
 */
export async function until<T>(look: () => T | undefined | Promise<T | undefined>, missing: () => string): Promise<T> {
  const deadline = Date.now() + PATIENCE_MS;
  for (let pauseMs = PAUSE_MS.first; Date.now() < deadline; pauseMs *= PAUSE_MS.growth) {
    const found = await look();
    if (found !== undefined) return found;
    await setTimeout(Math.min(pauseMs, PAUSE_MS.most));
  }
  throw new Error(missing());
}

/** Waits until `look` returns a truthy value. By default, a timeout shows the source of `look`. */
export function eventually<T>(look: () => T | Promise<T>, what: string = String(look)): Promise<T> {
  return until<T>(
    async () => (await look()) || undefined,
    () => `timed out waiting for: ${what}`,
  );
}
