import type { Clock } from '../../client/kv/clock.ts';

const ROUND_TRIPS = 4;
const WAIT_MS_MIN = 25;
const WAIT_MS_MAX = 200;

/** Estimates, from measured round trips, how long another client needs for a few writes to the store. */
export class RoundTrips {
  readonly #clock: Clock;
  #averageMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Records the round trip of a request that was sent at the monotonic time `sentAtMs`. */
  onAnswer(sentAtMs: number): void {
    this.#averageMs = (this.#averageMs + Math.min(this.#clock.now() - sentAtMs, WAIT_MS_MAX)) / 2;
  }

  /** Estimated time for a few round trips. 0 under a test's fake timers, where the time might never pass. */
  get waitMs(): number {
    if (this.#clock.isFaked?.()) return 0;
    return Math.min(Math.max(WAIT_MS_MIN, Math.ceil(ROUND_TRIPS * this.#averageMs)), WAIT_MS_MAX);
  }
}
