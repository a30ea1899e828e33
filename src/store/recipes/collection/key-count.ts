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

/** Each takes a compare and a read in the request of step 1. */
const REMEMBERED_KEYS_MAX = 64;
/** That request has each key three times, and its size is limited. */
const REMEMBERED_BYTES_MAX = 64 * 1024;
/** Keys per request, when their values decide whether they belong to locks. */
const LOCK_CANDIDATES_MAX = 128;

export class KeyCounter {
  readonly #codec: EntryCodec<unknown, unknown>;
  /** Byte strings in ascending order. */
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

  /** `leased` ends once it has more keys than can be remembered. */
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

  /** Reads the values of the keys that are named like a lock's. */
  async #locksAmong(reader: Reader, kvs: readonly RawKeyValue[]): Promise<number> {
    let locks = 0;
    for (const kv of await reader.getMany(kvs.filter((each) => isWaiter(each)).map(({ key }) => key)))
      if (kv !== null && (await this.#codec.isLock(kv))) locks += 1;
    return locks;
  }
}
