import type { Environment } from '../environment.ts';
import { IdleDetector, QUIET_MS } from './idle-detector.ts';

/**
 * Maximum number of requests and log writes in a quiet period, so that probes and lease renewals do not count as load.
 */
const QUIET_EVENTS_MAX = 300;
/** Caches are worth dropping after this many events, or with this much log in memory. */
const TRIM_EVENTS_MIN = 1_000;
const TRIM_LOG_BYTES_MIN = 4 * 2 ** 20;

export interface Trimmable {
  /** Size of the log that is in memory. */
  readonly logBytes: number;
  trim(): Promise<void>;
}

/**
 * Drops a member's caches once it is idle. Load is measured in events and not in CPU time, because the process may also
 * run an application.
 */
export class IdleTrim {
  readonly #member: Trimmable;
  readonly #detector: IdleDetector;
  #eventsSinceSample = 0;
  #eventsSinceTrim = 0;

  constructor(member: Trimmable, environment: Pick<Environment, 'setTimer' | 'realNow'>) {
    this.#member = member;
    this.#detector = new IdleDetector({
      environment,
      intervalMs: QUIET_MS,
      quietLoadMax: QUIET_EVENTS_MAX,
      sampleLoad: () => this.#sampleLoad(),
      onIdle: () => this.#trim(),
    });
  }

  onActivity(): void {
    this.#eventsSinceSample += 1;
    this.#detector.watch();
  }

  close(): void {
    this.#detector.close();
  }

  #sampleLoad(): number {
    const events = this.#eventsSinceSample;
    this.#eventsSinceSample = 0;
    this.#eventsSinceTrim += events;
    return events;
  }

  #trim(): void {
    if (this.#eventsSinceTrim < TRIM_EVENTS_MIN && this.#member.logBytes < TRIM_LOG_BYTES_MIN) return;
    this.#eventsSinceTrim = 0;
    void this.#member.trim();
  }
}
