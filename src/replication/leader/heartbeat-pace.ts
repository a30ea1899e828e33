import type { Timing } from '../options.ts';
import { untilBeatMs } from '../quiescence/node-heartbeat.ts';

/** Weight of a new sample in the average lateness. It is too small for a single stall to skip a heartbeat. */
const GAIN = 1 / 8;
/** Average timer lateness that causes one heartbeat to be skipped, as a fraction of the heartbeat interval. */
const LATENESS_PER_SKIP = 1 / 6;
/** Safety margin between the longest heartbeat gap and the election timeout, in heartbeat intervals. */
const SPARE_BEATS = 1;

/**
 * Slows the heartbeats of a shard's leader while its node is short of CPU time, which shows in late timers. Heartbeats
 * cost the same at any throughput, so those of a node's many groups would otherwise take much of what is left.
 */
export class HeartbeatPace {
  latenessMs = 0;
  /** When the next regular heartbeat is due, or null if none is. */
  dueAtMs: number | null = null;
  /** Time that is added to the heartbeat interval. The leader adds it to its lease, and so to the election timeout. */
  extraMs = 0;

  onTimer(nowMs: number, { heartbeatMs, electionMs }: Timing): void {
    const { dueAtMs } = this;
    this.dueAtMs = null;
    // A read can trigger an early heartbeat, which is not a valid sample of timer lateness.
    if (dueAtMs === null || nowMs < dueAtMs - 1) return;
    this.latenessMs += GAIN * (Math.min(nowMs - dueAtMs, heartbeatMs) - this.latenessMs);
    const skipsMax = electionMs / heartbeatMs - 1 - SPARE_BEATS;
    const skips = Math.min(skipsMax, this.latenessMs / (LATENESS_PER_SKIP * heartbeatMs));
    this.extraMs = Math.max(0, Math.floor(skips)) * heartbeatMs;
  }

  /** Returns the delay until the next heartbeat. */
  schedule(nowMs: number, timing: Timing): number {
    const delayMs = untilBeatMs(nowMs, timing) + this.extraMs;
    this.dueAtMs = nowMs + delayMs;
    return delayMs;
  }
}
