import type { OnWatchOpen } from '../backends/endpoint.ts';
import type { Clock } from './clock.ts';
import type { Checkpoint } from './watch-position.ts';

/**
 * Decides when a watch with `progressIntervalMs` reports its position. After each interval it requests a progress
 * notification from the member, and reports after the stream's next response. So a report never overtakes a change.
 */
export class ProgressSchedule {
  readonly #clock: Clock;
  readonly #intervalMs: number;
  /** Revision of the latest cursor that was reported, or that the watch was started with. */
  #reportedRevision: number;
  /**
   * Requests a progress notification. Null between streams, and if the server does not support requests, in which case
   * its periodic notifications set the pace.
   */
  #requestProgress: (() => void) | null = null;
  #isDue = false;
  #cancelTimer: () => void;

  constructor(clock: Clock, intervalMs: number, knownRevision: number) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
    this.#reportedRevision = knownRevision;
    this.#cancelTimer = this.#startInterval();
  }

  readonly onStreamOpen: OnWatchOpen = (requestProgress) => {
    this.#requestProgress = requestProgress;
    if (this.#isDue) requestProgress();
  };

  onStreamEnded(): void {
    this.#requestProgress = null;
  }

  /**
   * Returns whether to report `checkpoint` as progress now. Call it only when all changes before `checkpoint` are
   * delivered.
   */
  takeDue({ revision, count }: Checkpoint): boolean {
    if (!this.#isDue || count > 0) return false;
    this.#isDue = false;
    this.#cancelTimer = this.#startInterval();
    if (revision <= this.#reportedRevision) return false;
    this.#reportedRevision = revision;
    return true;
  }

  stop(): void {
    this.#cancelTimer();
  }

  #startInterval(): () => void {
    return this.#clock.after(this.#intervalMs, () => {
      this.#isDue = true;
      this.#requestProgress?.();
    });
  }
}
