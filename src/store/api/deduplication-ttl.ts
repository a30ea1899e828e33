/** A shard forgets an idle client's requests after this time. A later retry may be executed a second time. */
export const DEDUPLICATION_TTL_MS = 600_000;

/**
 * A member that has not run for this long drops the requests that it held meanwhile. Their clients may have retried them
 * elsewhere, so long ago that the shards have forgotten it.
 */
export const LONG_PAUSE_MS = 60_000;
