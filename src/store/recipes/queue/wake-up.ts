import type { Clock } from '../../client/kv/clock.ts';

export const NEVER: number = Number.POSITIVE_INFINITY;
/**
 * Maximum sleep. Due times are wall-clock times, and timers notice neither an adjusted clock nor a suspended machine.
 * Waking up only compares those times with the clock, and sends no request.
 */
const SLEEP_MS_MAX = 30_000;

/** Lets a loop sleep. The loop resumes in its own async context, and not in that of the code that wakes it. */
export class WakeUp {
  readonly #clock: Clock;
  #isWoken = false;
  #resume: (() => void) | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Interrupts the current sleep. If the loop is not sleeping, its next sleep returns immediately. */
  wake(): void {
    this.#isWoken = true;
    this.#resume?.();
  }

  /** Sleeps until woken, or until the monotonic time `untilMs`. Without `untilMs`, no timer is set. */
  async sleep(untilMs?: number): Promise<void> {
    if (!this.#isWoken) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const delayMs = untilMs === undefined ? null : Math.max(0, Math.min(untilMs - this.#clock.now(), SLEEP_MS_MAX));
      const stopTimer = delayMs === null ? null : this.#clock.after(delayMs, resolve);
      this.#resume = resolve;
      await promise;
      this.#resume = null;
      stopTimer?.();
    }
    this.#isWoken = false;
  }
}
