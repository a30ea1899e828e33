import type { Environment } from '../environment.ts';

/** A release of memory makes the next burst of load about a quarter slower, so it must not happen in every short pause. */
export const QUIET_MS = 15_000;

interface IdleOptions {
  readonly environment: Pick<Environment, 'setTimer' | 'realNow'>;
  /** Time between two samples of the load. It must divide `QUIET_MS`. */
  readonly intervalMs: number;
  /** Maximum total load in a period that counts as quiet. */
  readonly quietLoadMax: number;
  /** Returns the load since the previous sample, in the caller's unit. */
  sampleLoad(): number;
  onIdle(): void;
}

/**
 * Detects idleness: a period of `QUIET_MS` with a total load of at most `quietLoadMax`. The timer runs only between
 * `watch` and `onIdle`, so an idle process has no timer.
 */
export class IdleDetector {
  readonly #options: IdleOptions;
  /** The quiet period so far. */
  #period = { ms: 0, load: 0 };
  /** Null unless the detector is watching. */
  #cancelTimer: (() => void) | null = null;
  #isClosed = false;

  constructor(options: IdleOptions) {
    this.#options = options;
  }

  /** Waits for the next quiet period, unless the detector is already watching. */
  watch(): void {
    if (this.#cancelTimer !== null) return;
    this.#period = { ms: 0, load: 0 };
    this.#arm();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
  }

  #arm(): void {
    const { environment, intervalMs } = this.#options;
    if (this.#isClosed) return;
    const armedMs = environment.realNow();
    // Count the elapsed time, because a timer fires late on a busy machine. Count at least the interval, so that a
    // slightly early timer does not require an extra sample.
    this.#cancelTimer = environment.setTimer(intervalMs, () =>
      this.#sample(Math.max(intervalMs, environment.realNow() - armedMs)),
    );
  }

  #sample(elapsedMs: number): void {
    const { quietLoadMax, sampleLoad, onIdle } = this.#options;
    const load = this.#period.load + sampleLoad();
    this.#period = load > quietLoadMax ? { ms: 0, load: 0 } : { ms: this.#period.ms + elapsedMs, load };
    if (this.#period.ms < QUIET_MS) return this.#arm();
    this.#cancelTimer = null;
    onIdle();
  }
}
