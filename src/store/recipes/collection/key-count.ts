/**
 * Counts a collection's keys without those of locks. Only a key with a lease can belong to a lock.
 *
 *   1. One request counts the range if no key in it has a lease, apart from those that an earlier count has found.
 *   2. Otherwise, read all keys of the range, and remember those with a lease if they are few.
 *   3. Subtract the locks among the keys with a lease.
 *
 * The remembered keys are only a hint, which the compares of step 1 check.
 */
import { fromByteString, toByteString } from '../../api/byte-string.ts';
import { isWaiter } from '../../api/lock-keys.ts';
import { includes, spanOf } from '../../api/span.ts';
import type { RawKeyValue } from '../../client/kv/direct-reads.ts';
import { type Selection, toKeyRange } from '../../client/kv/selection.ts';
import type { EntryCodec } from './entry-codec.ts';
import { COUNTED_PAGE_SIZE, type QueryReader, type Reader } from './snapshot.ts';

/** Maximum number of cached leased keys. Each adds a compare and a read to the count request. */
const REMEMBERED_KEYS_MAX = 64;
/** Maximum total size of the cached keys. The count request contains each key three times, and its size is limited. */
const REMEMBERED_BYTES_MAX = 64 * 1024;
/** Maximum keys per request when reading values to distinguish lock keys from entries. */
const LOCK_CANDIDATES_MAX = 128;

export class KeyCounter {
  readonly #codec: EntryCodec<unknown, unknown>;
  /** Leased keys found by an earlier count, as byte strings in ascending order. */
  #leased: readonly string[] = [];

  constructor(codec: EntryCodec<unknown, unknown>) {
    this.#codec = codec;
  }

  async count(reader: QueryReader, keys: Selection): Promise<number> {
    const span = spanOf(toKeyRange(keys));
    const known = this.#leased.filter((key) => includes(span, key));
    const counted = await reader.countIfNoLease(keys, known.map(fromByteString));
    if (counted !== null) {
      const found = counted.found.filter((kv) => kv !== null);
      return counted.count - (await this.#locksAmong(reader, found));
    }
    const { count, leased } = await this.#scan(reader, keys);
    const remembered = [...this.#leased.filter((key) => !includes(span, key)), ...leased];
    const fits = remembered.length <= REMEMBERED_KEYS_MAX && remembered.join('').length <= REMEMBERED_BYTES_MAX;
    this.#leased = fits ? remembered.sort() : [];
    return count;
  }

  /** Counts by scanning all keys. Stops adding to `leased` once it exceeds `REMEMBERED_KEYS_MAX`. */
  async #scan(reader: Reader, keys: Selection): Promise<{ count: number; leased: string[] }> {
    let count = 0;
    const leased: string[] = [];
    const candidates: RawKeyValue[] = [];
    for await (const kv of reader.range(keys, { keysOnly: true, pageSize: COUNTED_PAGE_SIZE })) {
      count += 1;
      if (kv.lease !== 0n && leased.length <= REMEMBERED_KEYS_MAX) leased.push(toByteString(kv.key));
      if (isWaiter(kv)) candidates.push(kv);
      if (candidates.length === LOCK_CANDIDATES_MAX) count -= await this.#locksAmong(reader, candidates.splice(0));
    }
    return { count: count - (await this.#locksAmong(reader, candidates)), leased };
  }

  /** Counts the lock keys among `kvs`, by reading the values of the keys that have a lock key's format. */
  async #locksAmong(reader: Reader, kvs: readonly RawKeyValue[]): Promise<number> {
    let locks = 0;
    for (const kv of await reader.getMany(kvs.filter((each) => isWaiter(each)).map(({ key }) => key)))
      if (kv !== null && (await this.#codec.isLock(kv))) locks += 1;
    return locks;
  }
}
