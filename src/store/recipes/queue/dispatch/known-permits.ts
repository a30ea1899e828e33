import type { KeyValue } from '../../../client/kv/key-value.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import type { Permits } from '../../rate-limiter/permits.ts';
import type { JobKeys, JobProgress } from '../records/job-keys.ts';
import { rateLimitOf } from '../records/rate-limits.ts';
import type { AttachedWorker } from './attached-worker.ts';

/** A limit is forgotten once no job has needed it for its window and this long. */
const UNUSED_MS = 60_000;

/** What a dispatcher knows of the rate limits that its workers and their jobs have. */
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

  /** Returns null without a limit. A limit that is new knows no permits, so its first claim fails if there are any. */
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
