import type { Activity } from './activity.ts';

/** Interval of the ticks of a node that is not idle. */
export const TICK_MS = 250;
const LATE_MS_MIN = 500;

/**
 * Ticks while the node handles events, and reports a tick that is late: an event loop stall, whether caused by
 * synchronous work, an overloaded machine or a paused process. A stall of an idle node goes unreported. Returns a
 * function that stops the ticks.
 */
export function watchEventLoop(activity: Activity, onLate: (ms: number) => void, onTick?: () => void): () => void {
  let checkedAtMs = performance.now();
  return activity.repeat({
    intervalMs: () => TICK_MS,
    onInterval: () => {
      const nowMs = performance.now();
      const lateMs = nowMs - checkedAtMs - TICK_MS;
      checkedAtMs = nowMs;
      if (lateMs > LATE_MS_MIN) onLate(Math.round(lateMs));
      onTick?.();
    },
    onResume: () => {
      checkedAtMs = performance.now();
    },
  });
}
