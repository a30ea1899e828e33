import type { Clock } from './clock.ts';

/** Starts a timer for a pause within a call, for which no test expects that it must advance its fake timers. */
export function afterUnfaked(clock: Clock, ms: number, call: () => void): () => void {
  return clock.afterUnfaked?.(ms, call) ?? clock.after(ms, call);
}
