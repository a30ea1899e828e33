import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import { Permits, type RateLimit, windowFolder } from '../../rate-limiter/permits.ts';
import type { JobKeys, JobProgress } from './job-keys.ts';

const REREAD_MS_MIN = 1_000;
const REREAD_SHARE = 1 / 16;

export interface QueueRateLimit {
  /** Equal for the limits that can share their `Permits`. */
  readonly name: string;
  readonly rate: RateLimit;
  createPermits(store: KeyValueStore): Permits;
}

/**
 * Returns the worker's limit, or else the one that the job carries. A worker's permits lie where 0.10 has them, and count
 * for every limit. Those of jobs have a folder for each window, because producers may differ, and a short window would
 * delete the permits of a long one.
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

/** Returns how long to wait while no permit is free. The store can free one sooner than its clients can know. */
export function untilNextPermitMs({ retryAfterMs, rate }: Permits): number {
  return Math.min(retryAfterMs, Math.max(REREAD_MS_MIN, rate.windowMs * REREAD_SHARE));
}
