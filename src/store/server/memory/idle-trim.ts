import type { Environment } from '../environment.ts';

/** The load has ended after a period of this length with at most `QUIET_EVENTS_MAX` requests and log writes. */
export const QUIET_MS = 15_000;
/** Probes, lease renewals and the like do not count as load. */
const QUIET_EVENTS_MAX = 300;
/** Caches are worth dropping after this many events, or with this much log in memory. */
const TRIM_EVENTS_MIN = 1_000;
const TRIM_LOG_BYTES_MIN = 4 * 2 ** 20;

export interface Trimmable {
  /** Size of the log that is in memory. */
  readonly logBytes: number;
  trim(): Promise<void>;
}

/** Drops a member's caches once its load has ended. Activity arms a one-shot timer, so an idle member has none. */
export class IdleTrim {
  readonly #member: Trimmable;
  readonly #environment: Pick<Environment, 'setTimer'>;
  #eventsInPeriod = 0;
  #eventsSinceTrim = 0;
  #cancelTimer: (() => void) | null = null;
  #isClosed = false;

  constructor(member: Trimmable, environment: Pick<Environment, 'setTimer'>) {
    this.#member = member;
    this.#environment = environment;
  }

  onActivity(): void {
    this.#eventsInPeriod += 1;
    if (this.#cancelTimer === null && !this.#isClosed) this.#arm();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer?.();
  }

  #arm(): void {
    this.#cancelTimer = this.#environment.setTimer(QUIET_MS, () => this.#onPeriodEnd());
  }

  #onPeriodEnd(): void {
    const events = this.#eventsInPeriod;
    this.#cancelTimer = null;
    this.#eventsInPeriod = 0;
    this.#eventsSinceTrim += events;
    if (events > QUIET_EVENTS_MAX) return this.#arm();
    if (this.#eventsSinceTrim < TRIM_EVENTS_MIN && this.#member.logBytes < TRIM_LOG_BYTES_MIN) return;
    this.#eventsSinceTrim = 0;
    void this.#member.trim();
  }
}
