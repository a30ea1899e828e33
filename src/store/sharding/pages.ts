/** Sizing, sorting and trimming of range results, shared by groups and routers so that both apply the same rules. */

import { compareBytes } from '../api/byte-string.ts';
import type { KeyValue, RangeRequest } from '../api/kv_pb.ts';
import { keysToFetch, RANKS } from '../machine/mvcc/range.ts';

/** Estimated memory per key-value pair, in addition to its key and value. */
const KEY_OVERHEAD_BYTES = 256;

export function estimateBytes(kvs: readonly KeyValue[]): number {
  return kvs.reduce((bytes, { key, value }) => bytes + KEY_OVERHEAD_BYTES + key.length + value.length, 0);
}

/** The size of a response, or a limit on it. */
export interface ResponseSize {
  readonly keys: number;
  /** Total length of the keys and values. */
  readonly bytes: number;
  /** See `estimateBytes`. */
  readonly estimatedBytes: number;
}

/** The part of a limit that a response exceeds. */
export type Excess = 'tooManyBytes' | 'tooManyKeys';

export function findExcess(size: ResponseSize, sizeMax: ResponseSize): Excess | null {
  if (size.bytes > sizeMax.bytes) return 'tooManyBytes';
  return size.keys > sizeMax.keys || size.estimatedBytes > sizeMax.estimatedBytes ? 'tooManyKeys' : null;
}

/** @param estimatedBytes  the result of `estimateBytes` for the keys. Default: its minimum for that number of keys */
export function sizeOf(keys: number, estimatedBytes: number = keys * KEY_OVERHEAD_BYTES): ResponseSize {
  return { keys, bytes: estimatedBytes - keys * KEY_OVERHEAD_BYTES, estimatedBytes };
}

export function subtractSize(from: ResponseSize, { keys, bytes, estimatedBytes }: ResponseSize): ResponseSize {
  return { keys: from.keys - keys, bytes: from.bytes - bytes, estimatedBytes: from.estimatedBytes - estimatedBytes };
}

/**
 * Trims a partial range result to the keys that can still appear in the final response. One key beyond the limit is
 * kept, so that the response can report that there are more.
 */
export function trimToLimit(kvs: KeyValue[], request: RangeRequest): KeyValue[] {
  if (request.limit <= 0 || kvs.length <= request.limit + 1) return kvs;
  const isCutFirst = request.sortBy !== 'key' && Number.isFinite(keysToFetch(request));
  return sortKeyValues(kvs, isCutFirst ? { sortBy: 'key', order: 'ascend' } : request).slice(0, request.limit + 1);
}

/** Sorts in place. Ties are broken by ascending key. */
export function sortKeyValues(kvs: KeyValue[], { sortBy, order }: Pick<RangeRequest, 'sortBy' | 'order'>): KeyValue[] {
  const direction = order === 'descend' ? -1 : 1;
  const difference = (a: KeyValue, b: KeyValue): number =>
    sortBy === 'key' || sortBy === 'value' ? compareBytes(a[sortBy], b[sortBy]) : RANKS[sortBy](a) - RANKS[sortBy](b);
  return kvs.sort((a, b) => direction * difference(a, b) || compareBytes(a.key, b.key));
}
