import type { Clock } from './clock.ts';

const TICKS_PER_TTL = 10;
/**
 * The event loop counts as blocked after a delay of this fraction of the TTL. A lease survives a single delay of twice
 * that.
 */
const BLOCKED_SHARE = 1 / 3;

/** Measures how late a repeating timer fires. */
export class EventLoopDelay {
  readonly #clock: Clock;
  readonly #ttlMs: number;
  /** The times of the last `TICKS_PER_TTL` ticks, oldest first. */
  readonly #ticksMs: number[] = [];
  #stopTimer: () => void = () => {};

  constructor(clock: Clock, ttlMs: number) {
    this.#clock = clock;
    this.#ttlMs = ttlMs;
    this.#tick();
  }

  /** Whether the event loop was recently blocked, or the process paused, for long enough to endanger a lease. */
  get wasBlocked(): boolean {
    const expectedMs = (this.#ticksMs.length * this.#ttlMs) / TICKS_PER_TTL;
    return this.#clock.now() - Math.min(...this.#ticksMs) - expectedMs > this.#ttlMs * BLOCKED_SHARE;
  }

  stop(): void {
    this.#stopTimer();
  }

  #tick(): void {
    if (this.#ticksMs.push(this.#clock.now()) > TICKS_PER_TTL) this.#ticksMs.shift();
    this.#stopTimer = this.#clock.after(this.#ttlMs / TICKS_PER_TTL, () => this.#tick());
  }
}
