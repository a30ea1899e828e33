/**
 * Chooses the revision at which a restored, copied or recovered store starts. It must exceed every revision that the
 * lost store has issued, so that fencing tokens never go backwards and old watchers get `compacted`.
 *
 * Those revisions are unknown. A fixed amount above the source's revision would not do, because a second restore of one
 * backup would reuse the revisions of the first. So a store starts at the reading of a revision clock, which counts
 * 100,000 a second from 2026-01-01. The assumption is that no store uses revisions faster, averaged since its start.
 *
 * Invariant: no revision is ahead of the revision clock. No margin may be added to a source that is behind the clock,
 * because the next restore would then start below this one.
 *
 * The clock stays below 10^14 until 2057, because Lua's JSON library keeps 14 digits. Releases before 0.4 used the time
 * in microseconds, which remains the clock of every store beyond 10^14.
 */
import { AdminError } from './errors.ts';

/** The lowest revision with more than 14 digits. */
export const LONG_REVISION: number = 10 ** 14;

/**
 * The revision bump of a recovered store that is ahead of the revision clock. It covers hours of revisions that no
 * survivor has seen.
 */
export const RECOVERY_MARGIN: number = 2 ** 32;

const EPOCH_MS = Date.UTC(2026, 0, 1);
const REVISIONS_PER_MS = 100;
const MICROSECONDS_PER_MS = 1_000;

export interface RevisionSource {
  /** The highest known revision of the source store. */
  readonly revision: number;
  /** When the source was at that revision, in ISO 8601, or null if that is unknown. */
  readonly takenAt: string | null;
}

/** Returns the reading of the revision clock that applies to a store at `revision`. */
export function revisionClock(revision: number, timeMs: number): number {
  return revision < LONG_REVISION ? (timeMs - EPOCH_MS) * REVISIONS_PER_MS : timeMs * MICROSECONDS_PER_MS;
}

/**
 * Returns a revision above any that the source, or an earlier restore of it, can have issued.
 * @param margin  what to add to a source of unknown age that is ahead of the clock, as after an operator's `--revision`.
 *   The default grows with the time, so that a second restore starts above the first.
 * @throws AdminError  if the system clock is certainly wrong
 */
export function unseenRevision(source: RevisionSource, nowMs: number, margin?: number): number {
  if (nowMs <= EPOCH_MS) {
    throw new AdminError(
      `the starting revision depends on the time, but this machine's clock says ${new Date(nowMs).toISOString()}: ` +
        'set the clock, and run this command again',
    );
  }
  const { revision, takenAt } = source;
  const clock = revisionClock(revision, nowMs);
  const takenMs = Date.parse(takenAt ?? '');
  // A time before the epoch or in the future comes from a wrong clock, and says nothing about the source's age.
  const isDated = takenMs >= EPOCH_MS && takenMs < nowMs;
  let start = clock;
  if (isDated)
    start += Math.max(0, revision - revisionClock(revision, takenMs)); // keep the source's lead
  else if (revision >= clock) start = revision + (margin ?? revisionClock(0, nowMs));
  // The lost store may have passed 10^14 too, in which case a recovery switched it to the microsecond clock.
  return start < LONG_REVISION ? start : Math.max(start, revisionClock(start, nowMs));
}
