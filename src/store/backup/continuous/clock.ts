/**
 * Dates the moments of a chain by the store's replicated clock, which a restore needs to convert deadlines. The chain's
 * own times are the uploader's. The store's clock may stand still, but does not run faster than the uploader's.
 */
import type { SourceClock } from '../file/restore-source.ts';
import type { ClockReading, Position } from './format.ts';

/** Returns the store's clock at a time of the uploader. It may lag, but is not ahead. */
export function clockAt({ timeMs, atMs, earliestMs, isStopped }: ClockReading, wallMs: number): SourceClock {
  return { timeMs: Math.max(earliestMs, timeMs - Math.max(0, atMs - wallMs)), isStopped };
}

/**
 * Adds the store's clock to a position. That of a store without deadlines gets no field that 0.10 would refuse.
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
