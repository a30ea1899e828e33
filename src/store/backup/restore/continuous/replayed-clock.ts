/**
 * Finds the store's clock at the target of a replay. It uses the first reading after the target, so the result does not
 * depend on the full backup at which the replay starts, or on segments that are uploaded later.
 */
import { clockAt } from '../../continuous/clock.ts';
import type { ClockReading, Commit, Manifest, Segment } from '../../continuous/format.ts';
import type { SourceClock } from '../../file/restore-source.ts';
import type { Moment, Target } from './moment.ts';

export class ReplayedClock {
  readonly #target: Target;
  /** The clock reading to use, or null as long as no key has had a deadline. */
  #reading: ClockReading | null;
  #atLastChange: SourceClock | null;

  constructor({ clock, takenAtMs }: Manifest, target: Target) {
    this.#target = target;
    this.#reading = clock === undefined ? null : { ...clock, atMs: takenAtMs, earliestMs: clock.timeMs };
    this.#atLastChange = clock ?? null;
  }

  enter({ position: { clock, completeAtMs } }: Segment): void {
    const known = this.#reading;
    if (clock === undefined) return;
    // Ignore a stopped clock here: it is not valid for earlier times, and is needed only for the changes after `shards
    // grow`.
    if (clock.isStopped && known?.isStopped === false) return;
    const neededMs = this.#target.type === 'time' ? Math.min(this.#target.timeMs, completeAtMs) : completeAtMs;
    if (known === null || known.atMs < neededMs) this.#reading = clock;
  }

  pass({ isComplete, afterMs }: Commit, { position: { clock } }: Segment): void {
    if (!isComplete || clock === undefined) return;
    this.#reading = clock;
    this.#atLastChange = clockAt(clock, afterMs);
  }

  /** Returns the clock at the target, given the moment that the replay has reached. */
  at(moment: Moment): SourceClock | null {
    const target = this.#target;
    const wallMs = target.type === 'time' ? target.timeMs : moment.timeMs;
    if (target.type === 'revision' || wallMs === null) return this.#atLastChange;
    return this.#reading && clockAt(this.#reading, wallMs);
  }
}
