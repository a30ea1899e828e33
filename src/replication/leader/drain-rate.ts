import { isLarge } from '../flow-control/retry-timeout.ts';

/** Minimum number of large slots chosen during a backlog before the measured rate is used. */
const SLOTS_MIN = 2;
/** The measurement covers at most this time, so that it follows a change of capacity. */
const MEMORY_MS = 4_000;

/** The size of a slot, and the time since the slot before it was chosen. */
interface Gap {
  readonly ms: number;
  readonly bytes: number;
}

/**
 * Measures how fast a leader gets values chosen while commands wait for room in its pipeline. At other times the rate
 * would show the load, and not the capacity. The slowest slot is left out, because it may have met a stall.
 */
export class DrainRate {
  /** Totals of the slots chosen since the first slot of the current backlog, or null if there is no backlog. */
  backlog: { lastAtMs: number; ms: number; bytes: number; slots: number; slowest: Gap } | null = null;

  onChosen(bytes: number, hasBacklog: boolean, nowMs: number): void {
    const { backlog } = this;
    if (backlog === null || !hasBacklog) {
      this.backlog = hasBacklog ? { lastAtMs: nowMs, ms: 0, bytes: 0, slots: 0, slowest: { ms: 0, bytes: 0 } } : null;
      return;
    }
    let gap: Gap = { ms: nowMs - backlog.lastAtMs, bytes };
    if (gap.ms > backlog.slowest.ms) [gap, backlog.slowest] = [backlog.slowest, gap];
    const weight = backlog.ms > MEMORY_MS ? 1 / 2 : 1;
    backlog.ms = weight * backlog.ms + gap.ms;
    backlog.bytes = weight * backlog.bytes + gap.bytes;
    backlog.lastAtMs = nowMs;
    if (isLarge(bytes)) backlog.slots += 1;
  }

  /** Estimates the time needed to get this many bytes chosen. Returns 0 if the rate is not known. */
  drainMs(bytes: number): number {
    const { backlog } = this;
    return backlog === null || backlog.slots < SLOTS_MIN ? 0 : (bytes * backlog.ms) / backlog.bytes;
  }
}
