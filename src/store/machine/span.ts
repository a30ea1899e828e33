import { MAX_KEY } from '../../kernel/storage.ts';
import { toByteString } from './byte-string.ts';

/** A request says by these fields which keys it means. */
export interface KeyRange {
  readonly key: Uint8Array;
  readonly end: Uint8Array;
}

/** A request means these keys, as byte strings: `from` alone if `single`, otherwise `from <= key < to`. */
export interface Span {
  readonly single: boolean;
  readonly from: string;
  readonly to: string;
}

/** An empty end means the one key, an end of one zero byte every key from `key` on, as in etcd. */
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

/** Returns the bound of a span that ends with this key. */
export function justAfter(key: string): string {
  return `${key}\0`;
}

/** Returns the least key above a key. */
export function successor(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}
