import type { Activity } from './activity.ts';
import { NODE_TICK_MS } from './tick.ts';

const LATE_MS_MIN = 500;

/**
 * Ticks while the node handles events, and reports a tick that is late: an event loop stall, whether caused by
 * synchronous work, an overloaded machine or a paused process. A stall of an idle node goes unreported. Returns a
 * function that stops the ticks.
 */
export function watchEventLoop(activity: Activity, onLate: (ms: number) => void, onTick?: () => void): () => void {
  let checkedAtMs = performance.now();
  return activity.repeat({
    intervalMs: () => NODE_TICK_MS,
    onInterval: () => {
      const nowMs = performance.now();
      const lateMs = nowMs - checkedAtMs - NODE_TICK_MS;
      checkedAtMs = nowMs;
      if (lateMs > LATE_MS_MIN) onLate(Math.round(lateMs));
      onTick?.();
    },
    onResume: () => {
      checkedAtMs = performance.now();
    },
  });
}
