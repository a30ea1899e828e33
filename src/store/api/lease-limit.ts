/**
 * Maximum number of leases. It is limited because a snapshot sends all leases in a single message, which at this limit
 * takes a few megabytes.
 */
export const LEASES_MAX = 100_000;

/** From this number on, the leases are a finding. The alert `CoterieLeasesAlmostFull` has the same number. */
export const LEASES_WARNING: number = 0.8 * LEASES_MAX;

/** etcd's minimum TTL. A shorter lease could expire during a leader election. */
export const TTL_SECONDS_MIN = 2;

/** 100 years. The store rejects leases of over 285 years. */
export const TTL_MS_MAX: number = 100 * 365 * 24 * 60 * 60 * 1_000;
