/** A client that holds a lock, and reads and writes a small key at a fixed rate, whether or not earlier calls are done. */
import { setTimeout as delay } from 'node:timers/promises';
import type { Held, Store } from '../../src/exports/coterie.ts';

export const LOCK_TTL_SECONDS = 3;
export const PROBE_TIMEOUT_MS = 10_000;
const PROBE_INTERVAL_MS = 100;

export interface ProbeCounts {
  lostLocks: number;
  probes: number;
  failedProbes: number;
  /** Includes the probes that failed. */
  slowestMs: number;
}

export class Probe {
  readonly #store: Store;
  readonly #counts: ProbeCounts = { lostLocks: 0, probes: 0, failedProbes: 0, slowestMs: 0 };
  readonly #pending = new Set<Promise<void>>();
  readonly #timer: NodeJS.Timeout;
  #lock: Held | 'acquiring' | null;

  private constructor(store: Store, lock: Held) {
    this.#store = store;
    this.#lock = lock;
    this.#timer = setInterval(() => this.#tick(), PROBE_INTERVAL_MS).unref();
    this.#tick();
  }

  /** A cold cluster may stall as it starts. That is reported, but is not part of the scenario. */
  static async start(store: Store, limitMs: number): Promise<Probe> {
    const deadlineMs = performance.now() + limitMs;
    for (;;) {
      try {
        return new Probe(store, await acquire(store));
      } catch (error) {
        if (performance.now() > deadlineMs) throw error;
        console.error(`before the scenario: ${error}`);
        await delay(PROBE_INTERVAL_MS);
      }
    }
  }

  /** Waits for the probes in flight. */
  async stop(): Promise<ProbeCounts> {
    clearInterval(this.#timer);
    await Promise.all(this.#pending);
    this.#noteLostLock();
    return { ...this.#counts };
  }

  #tick(): void {
    this.#send(() => this.#store.get('probe'));
    this.#send(() => this.#store.put('probe', ''));
    this.#noteLostLock();
    if (this.#lock === null) void this.#reacquire();
  }

  #send(call: () => Promise<unknown>): void {
    const counts = this.#counts;
    const startMs = performance.now();
    counts.probes += 1;
    const pending = call()
      .catch(() => {
        counts.failedProbes += 1;
      })
      .then(() => {
        counts.slowestMs = Math.max(counts.slowestMs, performance.now() - startMs);
        this.#pending.delete(pending);
      });
    this.#pending.add(pending);
  }

  #noteLostLock(): void {
    if (this.#lock === null || this.#lock === 'acquiring' || !this.#lock.signal.aborted) return;
    this.#counts.lostLocks += 1;
    this.#lock = null;
  }

  async #reacquire(): Promise<void> {
    this.#lock = 'acquiring';
    this.#lock = await acquire(this.#store).catch(() => null); // the next tick tries again
  }
}

/** Each lock has a new name, so that it does not wait for the lease of a lost one. */
function acquire(store: Store): Promise<Held> {
  return store.lock(`probe-${crypto.randomUUID()}`, { ttlSeconds: LOCK_TTL_SECONDS });
}
