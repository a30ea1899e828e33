/**
 * The worker's side of a queue's rate limit. A claim takes its permits in the same transaction, so no window has more
 * claims than the limit. If the response to a claim is late, the permit no longer reflects when the handler starts, so
 * the job takes a new permit first.
 */

import { untilAborted } from '../../../../api/calls/until-aborted.ts';
import type { KeyValueStore } from '../../../../client/kv/key-value-store.ts';
import type { Permits, RateLimit } from '../../../rate-limiter/permits.ts';
import { isTransient } from '../../../retry.ts';
import { type QueueRateLimit, untilNextPermitMs } from '../../records/rate-limits.ts';

const RETRY_DELAY_MS = 100;
const LATE_MS_MIN = 250;
const LATE_SHARE = 1 / 10;

/**
 * Returns the maximum delay between requesting a permit and starting the handler, after which a new permit is needed.
 */
export function lateMs({ windowMs }: RateLimit): number {
  return Math.max(LATE_MS_MIN, windowMs * LATE_SHARE);
}

export class QueueLimiter {
  /** Name of the `QueueRateLimit` that this limiter enforces. */
  readonly name: string;
  readonly #permits: Permits;
  readonly #store: KeyValueStore;
  /** The claimed jobs that need a new permit, oldest first. */
  readonly #waiters: Set<PromiseWithResolvers<void>> = new Set();
  #granting: Promise<void> | null = null;

  constructor(store: KeyValueStore, limit: QueueRateLimit) {
    this.name = limit.name;
    this.#store = store;
    this.#permits = limit.createPermits(store);
  }

  /** Waits for a permit whose response is not late. Concurrent calls share their requests, so that they do not race. */
  async acquire(signal: AbortSignal): Promise<void> {
    const granted = Promise.withResolvers<void>();
    this.#waiters.add(granted);
    this.#granting ??= this.#grant();
    await untilAborted(granted.promise, signal).finally(() => this.#waiters.delete(granted));
  }

  /**
   * Acquires permits for all waiters. The tolerated response delay doubles after each late response, in case the store
   * is always slow.
   */
  async #grant(): Promise<void> {
    const { clock } = this.#store;
    let toleranceMs = lateMs(this.#permits.rate);
    while (this.#waiters.size > 0) {
      try {
        await this.#permits.read();
        const permits = this.#permits.reserve(this.#waiters.size);
        if (permits === null) {
          await this.#pause(untilNextPermitMs(this.#permits));
          continue;
        }
        const sentAtMs = clock.now();
        const { succeeded, revision } = await this.#store.commit({
          compares: [permits.compare],
          success: permits.operations,
        });
        if (!succeeded) continue;
        permits.committed(revision);
        if (clock.now() - sentAtMs > toleranceMs) toleranceMs *= 2;
        else for (const waiter of this.#takeWaiters(permits.count)) waiter.resolve();
      } catch (error) {
        if (isTransient(error)) await this.#pause(RETRY_DELAY_MS);
        else for (const waiter of this.#takeWaiters(this.#waiters.size)) waiter.reject(error);
      }
    }
    this.#granting = null;
  }

  #takeWaiters(count: number): PromiseWithResolvers<void>[] {
    const first = [...this.#waiters].slice(0, count);
    for (const waiter of first) this.#waiters.delete(waiter);
    return first;
  }

  /** Sleeps. Unlike `clock.wait`, it does not keep the process alive after the worker has closed. */
  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#store.clock.after(ms, resolve));
  }
}
