import type { Environment } from '../environment.ts';

/** Waits shorter than this are normal, and are not reported. */
const REPORT_WAIT_AFTER_MS = 3_000;

/** Reports why a wait is long, without repeating the same reason. */
export class WaitReporter {
  readonly #onWaiting: (reason: string) => void;
  readonly #clock: Pick<Environment, 'now'>;
  readonly #startedAtMs: number;
  #lastReason = '';

  constructor(clock: Pick<Environment, 'now'>, onWaiting: (reason: string) => void) {
    this.#onWaiting = onWaiting;
    this.#clock = clock;
    this.#startedAtMs = clock.now();
  }

  report(reason: string): void {
    if (reason === this.#lastReason || this.#clock.now() - this.#startedAtMs < REPORT_WAIT_AFTER_MS) return;
    this.#lastReason = reason;
    this.#onWaiting(reason);
  }
}
