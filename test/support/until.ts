import { setTimeout } from 'node:timers/promises';

/** The suite gives a test longer, so that it is told what did not come. No slow machine takes as long. */
export const PATIENCE_MS = 240_000;
/** A look may cost a connection to each member, so the pauses between looks grow. */
const PAUSE_MS = { first: 20, most: 200, growth: 1.3 };

/**
 * Waits for what a test needs.
 *
 * @param look  finds it, or undefined while it is not there
 * @param missing  says what was waited for in vain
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
