import { FORMAT_0_11 } from '../../kernel/version.ts';

/** A shard forgets an idle client's requests after this time. Its horizon then refuses them; see `sharding/txn/horizon.ts`. */
export const DEDUPLICATION_TTL_MS = 600_000;

/** The cluster format from which writes to shards have stamps. Replicas of 0.10 would ignore a stamp, and diverge. */
export const STAMP_FORMAT: number = FORMAT_0_11;

/** A sender refreshes an older stamp before it gives it to a request. With the time for retries, it stays within the TTL. */
export const STAMP_AGE_MS_MAX = 60_000;

/**
 * A member that has not run for this long drops the requests that it held meanwhile. Their clients may have retried them
 * elsewhere, so long ago that the shards have forgotten it. No horizon catches that if the client has sent no stamp.
 */
export const LONG_PAUSE_MS = 60_000;
