import { FORMAT_0_11 } from '../../kernel/version.ts';

/**
 * Time for which a shard keeps an idle client's deduplication records. It then rejects retries of those requests as too
 * old; see `sharding/txn/horizon.ts`.
 */
export const DEDUPLICATION_TTL_MS = 600_000;

/**
 * The first cluster format in which writes to shards carry a stamp, a revision that dates the request. Replicas of 0.10
 * would ignore the stamp, and diverge.
 */
export const STAMP_FORMAT: number = FORMAT_0_11;

/**
 * Maximum age of the stamp that dates a new request. An older stamp is refreshed first. This age plus the time for
 * retries stays within the deduplication TTL.
 */
export const STAMP_AGE_MS_MAX = 60_000;

/**
 * After a pause of this length, a member drops the requests that it held during the pause. Their clients may have
 * retried them elsewhere, so long ago that the shards' deduplication records have expired. A shard cannot detect that
 * if the client sent no stamp.
 */
export const LONG_PAUSE_MS = 60_000;
