/**
 * Maps the times in a backup chain, which are the uploader's, to the store's replicated clock. A restore needs that
 * clock to convert key deadlines. The store's clock may stop, but never runs faster than the uploader's.
 */
import type { SourceClock } from '../file/restore-source.ts';
import type { ClockReading, Position } from './format.ts';

/** Estimates the store's clock at the uploader's time `wallMs`. The result may be too low, but never too high. */
export function clockAt({ timeMs, atMs, earliestMs, isStopped }: ClockReading, wallMs: number): SourceClock {
  return { timeMs: Math.max(earliestMs, timeMs - Math.max(0, atMs - wallMs)), isStopped };
}

/**
 * Adds the store's clock to a position. For a store without deadlines, omits every field that 0.10 would refuse.
 * @param atMs  a time after the clock was read
 * @param previous  the position of the previous segment, if any
 */
export function withClock(position: Position, clock: SourceClock | null, atMs: number, previous?: Position): Position {
  if (clock === null) {
    return { ...position, fingerprints: position.fingerprints.map(({ revision, digest }) => ({ revision, digest })) };
  }
  const { timeMs, isStopped = false } = clock;
  const previousMs = previous?.clock === undefined ? 0 : clockAt(previous.clock, previous.completeAtMs).timeMs;
  return { ...position, clock: { timeMs, atMs, earliestMs: isStopped ? timeMs : previousMs, isStopped } };
}
