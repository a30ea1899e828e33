import { MAX_KEY } from '../../kernel/storage/storage.ts';
import { toByteString } from './byte-string.ts';

/** A key range as etcd's requests encode it. See `spanOf`. */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly end: Uint8Array;
}

/** A key range as byte strings: all keys with `from <= key < to`. If `single` is set, that is only the key `from`. */
export interface Span {
  readonly single: boolean;
  readonly from: string;
  readonly to: string;
}

/**
 * Decodes a key range as etcd does: an empty `end` selects only `key`, and a single zero byte selects all keys from
 * `key` on.
 */
export function spanOf({ key, end }: KeyRange): Span {
  const from = toByteString(key);
  if (end.length === 0) return { single: true, from, to: justAfter(from) };
  return { single: false, from, to: isUnbounded(end) ? MAX_KEY : toByteString(end) };
}

export function includes({ from, to }: Span, key: string): boolean {
  return from <= key && key < to;
}

export function overlap(a: Span, b: Span): boolean {
  return a.from < b.to && b.from < a.to;
}

export function isUnbounded(end: Uint8Array): boolean {
  return end.length === 1 && end[0] === 0;
}

/** Returns the smallest byte string greater than `key`, for use as an exclusive upper bound. */
export function justAfter(key: string): string {
  return `${key}\0`;
}

/** Returns the smallest key greater than `key`. */
export function successor(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}
