import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import type { Permits } from '../../rate-limiter/permits.ts';
import type { JobKeys, JobProgress } from '../records/job-keys.ts';
import { rateLimitOf } from '../records/rate-limits.ts';
import type { AttachedWorker } from './attached-worker.ts';

/** A cached rate limit is evicted after being unused for its window plus this time. */
const UNUSED_MS = 60_000;

/** A dispatcher's cache of the permit state of its workers' and jobs' rate limits. */
export class KnownPermits {
  readonly #store: KeyValueStore;
  readonly #keys: JobKeys;
  readonly #byName: Map<string, { readonly permits: Permits; usedAtMs: number }> = new Map();

  constructor(store: KeyValueStore, keys: JobKeys) {
    this.#store = store;
    this.#keys = keys;
  }

  /** Whether a read of the queue should include the permits. */
  get isInUse(): boolean {
    return this.#byName.size > 0;
  }

  /**
   * Returns the permits of the applicable rate limit, or null if there is none. A newly cached limit assumes that no
   * permit is taken, so its first claim fails if any is.
   */
  of({ hello }: AttachedWorker, job?: JobProgress): Permits | null {
    const limit = rateLimitOf(this.#keys, hello.rateLimit, job);
    if (limit === null) return null;
    const known = this.#byName.get(limit.name) ?? { permits: limit.createPermits(this.#store), usedAtMs: 0 };
    known.usedAtMs = this.#store.clock.now();
    this.#byName.set(limit.name, known);
    return known.permits;
  }

  observe(buckets: readonly KeyValue[]): void {
    for (const [name, { permits, usedAtMs }] of this.#byName) {
      if (this.#store.clock.now() - usedAtMs > permits.rate.windowMs + UNUSED_MS) this.#byName.delete(name);
      else permits.observe(buckets);
    }
  }
}
