import type { Activity } from './activity.ts';

const CHECK_INTERVAL_MS = 250;
const LATE_MS_MIN = 500;

/**
 * Reports event loop stalls, whether caused by synchronous work, an overloaded machine or a paused process. A stall of
 * an idle node goes unreported. Returns a function that stops the checks.
 */
export function watchEventLoop(activity: Activity, onLate: (ms: number) => void): () => void {
  let checkedAtMs = performance.now();
  return activity.repeat({
    intervalMs: () => CHECK_INTERVAL_MS,
    onInterval: () => {
      const nowMs = performance.now();
      const lateMs = nowMs - checkedAtMs - CHECK_INTERVAL_MS;
      checkedAtMs = nowMs;
      if (lateMs > LATE_MS_MIN) onLate(Math.round(lateMs));
    },
    onResume: () => {
      checkedAtMs = performance.now();
    },
  });
}
