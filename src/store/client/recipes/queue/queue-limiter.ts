/**
 * A worker's share of a queue's rate limit. A claim takes its permits in the same transaction, so no window has more
 * claims than the limit. If the response to a claim is late, the permit no longer says when the handler starts, so the
 * job takes a new permit first.
 */
import type { KeyValueStore } from '../../kv/key-value-store.ts';
import { Permits, type RateLimit } from '../rate-limiter/permits.ts';
import { retryTransient } from '../retry.ts';
import type { JobKeys } from './job-keys.ts';

const LATE_MS_MIN = 250;
const LATE_SHARE = 1 / 10;
const REREAD_MS_MIN = 1_000;
const REREAD_SHARE = 1 / 16;

export class QueueLimiter {
  readonly permits: Permits;
  /** A handler may start this long after its permit was requested. */
  readonly lateMs: number;
  /** How often to read the permits while none is free. The store can free one sooner than this worker can know. */
  readonly rereadMs: number;
  readonly #store: KeyValueStore;

  constructor(store: KeyValueStore, keys: JobKeys, rate: RateLimit) {
    this.#store = store;
    this.permits = new Permits(store, keys.rateLimit, rate);
    this.lateMs = Math.max(LATE_MS_MIN, rate.windowMs * LATE_SHARE);
    this.rereadMs = Math.max(REREAD_MS_MIN, rate.windowMs * REREAD_SHARE);
  }

  /** Waits for a permit that arrives in time. The tolerance doubles with each late one, in case the store is always slow. */
  async acquire(signal: AbortSignal): Promise<void> {
    const { clock } = this.#store;
    let { lateMs } = this;
    for (;;) {
      await retryTransient(clock, signal, () => this.permits.read(signal));
      const permit = this.permits.reserve(1);
      if (permit === null) {
        await clock.wait(Math.min(this.permits.retryAfterMs, this.rereadMs), signal);
        continue;
      }
      const sentAtMs = clock.now();
      const txn = { compares: [permit.compare], success: permit.operations };
      const { succeeded, revision } = await retryTransient(clock, signal, () => this.#store.commit(txn, { signal }));
      if (!succeeded) continue;
      permit.committed(revision);
      if (clock.now() - sentAtMs <= lateMs) return;
      lateMs *= 2;
    }
  }
}
