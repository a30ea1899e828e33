import type { Clock } from './clock.ts';

/**
 * Starts a timer that ignores a test's fake timers. It is for pauses inside a call, which a test would not know to
 * advance.
 */
export function afterUnfaked(clock: Clock, ms: number, call: () => void): () => void {
  return clock.afterUnfaked?.(ms, call) ?? clock.after(ms, call);
}
