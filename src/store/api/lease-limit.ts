/**
 * Maximum number of leases. It is limited because a snapshot sends all leases in a single message, which at this limit
 * takes a few megabytes.
 */
export const LEASES_MAX = 100_000;

/**
 * Number of leases at which the health checks report a problem. The alert `CoterieLeasesAlmostFull` uses the same
 * threshold.
 */
export const LEASES_WARNING: number = 0.8 * LEASES_MAX;

/** etcd's minimum TTL. A shorter lease could expire during a leader election. */
export const TTL_SECONDS_MIN = 2;

/** Maximum TTL: 100 years. The store rejects leases of over 285 years. */
export const TTL_MS_MAX: number = 100 * 365 * 24 * 60 * 60 * 1_000;
