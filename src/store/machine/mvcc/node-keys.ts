import { afterPrefix, MAX_KEY } from '../../../kernel/storage/storage.ts';
import { fromByteString, toByteString } from '../../api/byte-string.ts';

interface Keyed {
  readonly key: string;
}

/**
 * Speeds up searches in a node of the key index, like PostgreSQL's abbreviated keys. Reading a key string usually costs
 * a cache miss, so a search scans a compact array of *heads* instead. A head is a number made of the first six bytes of
 * a key after the prefix that all keys in the node share.
 */
export class NodeKeys {
  private common = '';
  /** Exclusive upper bound of the keys that begin with `common`. */
  private commonEnd: string = MAX_KEY;
  private heads: number[] = [];

  constructor(items: readonly Keyed[]) {
    this.readHeads(items);
  }

  /** Length of a prefix that all keys share. */
  get prefixBytes(): number {
    return this.common.length;
  }

  /** Returns the number of items whose key is less than or equal to `key`. */
  countThrough(key: string, items: readonly Keyed[]): number {
    const { heads, common } = this;
    if (!this.hasCommon(key)) return key < common ? 0 : heads.length;
    const head = headOf(key, common.length);
    const count = countHeads(heads, head);
    // Equal heads (six-byte key abbreviations) require comparing full keys. They usually belong to versions of one key,
    // so comparing the last such item is usually enough.
    if (count === 0 || heads[count - 1] !== head || (items[count - 1] as Keyed).key <= key) return count;
    return countKeys(items, count - 1, key);
  }

  /** Returns the number of items whose key is less than `key`, without visiting each version of `key`. */
  countBelow(key: string, items: readonly Keyed[]): number {
    const { heads, common } = this;
    if (!this.hasCommon(key)) return key < common ? 0 : heads.length;
    const head = headOf(key, common.length);
    let count = countHeads(heads, head - 1);
    while (count < heads.length && heads[count] === head && (items[count] as Keyed).key < key) count += 1;
    return count;
  }

  /**
   * Returns the index after the last version of the key at index `at`. Usually reads only the first and the last of
   * them.
   */
  endOfKey(at: number, items: readonly Keyed[]): number {
    const { heads } = this;
    let end = at + 1;
    while (end < heads.length && heads[end] === heads[at]) end += 1;
    if (end === at + 1) return end;
    const { key } = items[at] as Keyed;
    return (items[end - 1] as Keyed).key === key ? end : countKeys(items, end, key);
  }

  /**
   * Returns the item before index `at` if it has this key. Most mismatches are found from the abbreviated key alone.
   */
  before<Item extends Keyed>(at: number, key: string, items: readonly Item[]): Item | undefined {
    if (at === 0 || this.heads[at - 1] !== headOf(key, this.common.length)) return undefined;
    const item = items[at - 1] as Item;
    return item.key === key ? item : undefined;
  }

  /**
   * Returns the `NodeKeys` for `part`, the items from index `from` on, after a node split. The abbreviated keys are
   * reused, unless they are so close together that recomputing them after a longer common prefix is worthwhile.
   */
  slice(from: number, part: readonly Keyed[]): NodeKeys {
    const heads = this.heads.slice(from, from + part.length);
    if ((heads.at(-1) ?? 0) - (heads[0] ?? 0) < SPREAD_MIN) return new NodeKeys(part);
    const keys = new NodeKeys([]);
    keys.common = this.common;
    keys.commonEnd = this.commonEnd;
    keys.heads = heads;
    return keys;
  }

  insert<Item extends Keyed>(at: number, item: Item, items: Item[]): void {
    if (at === items.length) items.push(item);
    else items.splice(at, 0, item);
    if (this.hasCommon(item.key)) insertHead(this.heads, at, headOf(item.key, this.common.length));
    else this.readHeads(items);
  }

  remove<Item extends Keyed>(at: number, items: Item[]): Item | undefined {
    const { heads } = this;
    for (let to = at + 1; to < heads.length; to += 1) heads[to - 1] = heads[to] as number;
    heads.pop();
    return items.splice(at, 1)[0];
  }

  /**
   * Returns whether `key` starts with the common prefix. Two comparisons take a sixth of the time of `startsWith` for a
   * prefix of 40 bytes.
   */
  private hasCommon(key: string): boolean {
    return this.common.length === 0 || (this.common <= key && key < this.commonEnd);
  }

  private readHeads(items: readonly Keyed[]): void {
    const first = items[0]?.key ?? '';
    this.common = copyOf(first.slice(0, commonBytes(first, items.at(-1)?.key ?? '')));
    this.commonEnd = afterPrefix(this.common);
    this.heads = [];
    for (const { key } of items) this.heads.push(headOf(key, this.common.length));
  }
}

/** Copies a string, because V8 keeps a slice as a reference to the whole string, which is slow to compare. */
function copyOf(slice: string): string {
  return toByteString(fromByteString(slice));
}

/** For an array this short, a loop is faster than `splice`. */
function insertHead(heads: number[], at: number, head: number): void {
  for (let to = heads.push(head) - 1; to > at; to -= 1) heads[to] = heads[to - 1] as number;
  heads[at] = head;
}

/**
 * Returns the number of abbreviated keys in `heads` that are at most `head`. A linear scan is faster than binary search
 * here, because of CPU prefetching and branch prediction.
 */
function countHeads(heads: readonly number[], head: number): number {
  let count = heads.length;
  while (count >= STRIDE && (heads[count - STRIDE] as number) > head) count -= STRIDE;
  while (count > 0 && (heads[count - 1] as number) > head) count -= 1;
  return count;
}

/** Returns how many of the first `length` items have a key less than or equal to `key`. */
function countKeys(items: readonly Keyed[], length: number, key: string): number {
  let low = 0;
  let high = length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((items[middle] as Keyed).key <= key) low = middle + 1;
    else high = middle;
  }
  return low;
}

/** Number of abbreviated keys (heads) that fit in one CPU cache line. */
const STRIDE = 8;
const HEAD_BYTES = 6;
const SPREAD_MIN = 256 ** (HEAD_BYTES - 2);

/**
 * Returns a key's abbreviation (head): the six bytes from offset `from`, as a number. For keys with the same first
 * `from` bytes, `a <= b` implies `headOf(a) <= headOf(b)`. Different keys may have the same head.
 */
function headOf(key: string, from: number): number {
  let head = 0;
  for (let at = from; at < from + HEAD_BYTES; at += 1) head = head * 256 + (at < key.length ? key.charCodeAt(at) : 0);
  return head;
}

/** Returns the length of the common prefix, which is known to be at least `knownBytes`. */
export function commonBytes(a: string, b: string, knownBytes = 0): number {
  if (a === b) return a.length;
  const countMax = Math.min(a.length, b.length);
  let count = knownBytes;
  while (count < countMax && a.charCodeAt(count) === b.charCodeAt(count)) count += 1;
  return count;
}
