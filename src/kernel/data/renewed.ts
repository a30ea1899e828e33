const RENEW_EVERY = 1_024;
const RENEWED_SIZE_MAX = 4_096;

/**
 * Returns the map, or now and then a copy of it, for maps whose entries come and go by the thousand. Once V8 takes such a map
 * for old, the tables that it has outgrown keep all that was in them alive until the whole heap is collected.
 *
 * @param count  goes up by one with each entry
 */
export function renewed<K, V>(map: Map<K, V>, count: number): Map<K, V> {
  return count % RENEW_EVERY === 0 && map.size <= RENEWED_SIZE_MAX ? new Map(map) : map;
}
