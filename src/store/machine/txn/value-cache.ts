/**
 * Keeps the large values that the compares of one write have read, because reading a row copies and verifies all of it.
 * A comparison itself reads no more bytes than its operand has. The cache affects neither results nor the number of steps.
 */
import type { Version } from '../mvcc/index-nodes.ts';
import type { Versions } from '../mvcc/versions.ts';

/** Cache of compared values. It is valid only while the store does not change. */
export interface ValueCache {
  /** Cached values by key. Null while the cache is empty, as it is for most writes. */
  values: Map<string, Uint8Array> | null;
  bytes: number;
}

/** Smallest value to cache. Reading a smaller value again costs little more than finding its key. */
const VALUE_BYTES_MIN = 4_096;
/** Size limit of the cache. A full cache is cleared. */
const CACHE_BYTES_MAX = 32 * 2 ** 20;

export function emptyValueCache(): ValueCache {
  return { values: null, bytes: 0 };
}

export function readValue(version: Version, versions: Versions, cache: ValueCache | null): Uint8Array {
  const cached = cache?.values?.get(version.key);
  if (cached !== undefined) return cached;
  const { value } = versions.read(version);
  if (cache === null || value.length < VALUE_BYTES_MIN) return value;
  if (cache.values === null || cache.bytes + value.length > CACHE_BYTES_MAX)
    [cache.values, cache.bytes] = [new Map(), 0];
  cache.values.set(version.key, value);
  cache.bytes += version.key.length + value.length;
  return value;
}
