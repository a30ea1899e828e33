import { localClock } from '../kv/clock.ts';

/** Waits shorter than this are normal, and are not reported. */
const REPORT_WAIT_AFTER_MS = 3_000;

/** Reports why a wait is long, without repeating the same reason. */
export class WaitReporter {
  readonly #onWaiting: (reason: string) => void;
  readonly #startedAtMs = localClock.now();
  #lastReason = '';

  constructor(onWaiting: (reason: string) => void) {
    this.#onWaiting = onWaiting;
  }

  report(reason: string): void {
    if (reason === this.#lastReason || localClock.now() - this.#startedAtMs < REPORT_WAIT_AFTER_MS) return;
    this.#lastReason = reason;
    this.#onWaiting(reason);
  }
}
