import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { Permits, type RateLimit, windowFolder } from '../../rate-limiter/permits.ts';
import type { JobKeys, JobProgress } from './job-keys.ts';

const REREAD_MS_MIN = 1_000;
const REREAD_SHARE = 1 / 16;

export interface QueueRateLimit {
  /** Cache key. Limits with the same name can share one `Permits` object. */
  readonly name: string;
  readonly rate: RateLimit;
  createPermits(store: KeyValueStore): Permits;
}

/**
 * Returns the worker's rate limit, or else the one stored in the job. Permits of a worker's limit use the keys of
 * release 0.10, and count against every limit. Permits of a job's limit have a key prefix per window length, because
 * producers may differ, and a short window would delete the permits of a long one.
 */
export function rateLimitOf(keys: JobKeys, own: RateLimit | undefined, job?: JobProgress): QueueRateLimit | null {
  const rate = own ?? job?.producer?.rateLimit;
  if (rate === undefined) return null;
  const folder = own === undefined ? windowFolder(rate) : '';
  return {
    name: `${folder}${rate.limit}/${rate.windowMs}`,
    rate,
    createPermits: (store) => new Permits(store, keys.rateLimit, rate, folder),
  };
}

/**
 * Returns how long to wait before rechecking an exhausted rate limit. The wait is capped, because the store can free a
 * permit sooner than clients predict.
 */
export function untilNextPermitMs({ retryAfterMs, rate }: Permits): number {
  return Math.min(retryAfterMs, Math.max(REREAD_MS_MIN, rate.windowMs * REREAD_SHARE));
}
