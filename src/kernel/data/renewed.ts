const RENEW_EVERY = 1_024;
const RENEWED_SIZE_MAX = 4_096;
const RENEW_SMALL_EVERY = 16;
const SMALL_SIZE_MAX = 32;

/**
 * Returns `map`, or periodically a fresh copy of it. For maps with a high turnover of entries: once V8 has promoted
 * such a map to the old generation, its discarded hash tables keep their entries alive until a full garbage collection.
 * @param count  a counter that the caller increments for each insertion. Omit it to get a copy now.
 */
export function renewed<K, V>(map: Map<K, V>, count = 0): Map<K, V> {
  return count % RENEW_EVERY === 0 && map.size <= RENEWED_SIZE_MAX ? new Map(map) : map;
}

/** Like `renewed`, but copies a small map more often. For maps that get few insertions, each of which holds much memory. */
export function renewedOften<K, V>(map: Map<K, V>, count: number): Map<K, V> {
  return count % RENEW_SMALL_EVERY === 0 && map.size <= SMALL_SIZE_MAX ? new Map(map) : renewed(map, count);
}
