/** A shard forgets an idle client's requests after this time. A later retry may be executed a second time. */
export const DEDUPLICATION_TTL_MS = 600_000;
