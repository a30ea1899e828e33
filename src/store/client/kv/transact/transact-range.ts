/** A range read inside `transact`, and the compares that detect any later change to what it saw. */

import { fromByteString, toByteString } from '../../../api/byte-string.ts';
import type { Compare } from '../../../api/kv_pb.ts';
import { justAfter, type KeyRange } from '../../../api/span.ts';
import type { KeyValue } from '../key-value.ts';
import { compare } from '../operations.ts';
import type { SeenSpan } from './bodies.ts';
import { toRootName, toRootSpan } from './root-spans.ts';

/** A buffered write in the range. `apply` returns the key as the transaction sees it, or null if it is deleted. */
export interface OwnWrite {
  readonly name: string;
  apply(stored: KeyValue | null): KeyValue | null;
}

export class RangeRead {
  readonly #range: KeyRange;
  readonly #revision: number;
  readonly #isDescending: boolean;
  /** The stored keys that the iteration has consumed so far. */
  readonly #stored: Pick<KeyValue, 'key' | 'modRevision'>[] = [];
  /** The last key that the iteration has reached, or null before the first. */
  #position: string | null = null;
  #isComplete = false;

  constructor(range: KeyRange, revision: number, isDescending: boolean) {
    this.#range = range;
    this.#revision = revision;
    this.#isDescending = isDescending;
  }

  /** Merges the transaction's writes into the stored keys, and records how far the caller has read. */
  async *merge(stored: AsyncIterable<KeyValue>, writes: readonly OwnWrite[]): AsyncGenerator<KeyValue> {
    // Sort in reverse, so that the next write can be popped from the end.
    const pending = writes.toSorted((a, b) => (this.#comesBefore(a.name, b.name) ? 1 : -1));
    for await (const kv of stored) {
      const name = toByteString(kv.key);
      yield* this.#insertions(pending, name);
      this.#stored.push({ key: kv.key, modRevision: kv.modRevision });
      this.#position = name;
      const write = pending.at(-1)?.name === name ? pending.pop() : undefined;
      const seen = write === undefined ? kv : write.apply(kv);
      if (seen !== null) yield seen;
    }
    yield* this.#insertions(pending, null);
    this.#isComplete = true;
  }

  /**
   * Returns the compares that validate the read. One compare on the consumed part of the range detects inserts and
   * updates. It cannot see a deleted key, so each stored key also gets its own compare.
   */
  compares(): Compare[] {
    const covered = this.#covered();
    if (covered === null) return [];
    const isUnchanged = { ...compare.modRevision(covered.key).lessThan(this.#revision + 1), end: covered.end };
    return [isUnchanged, ...this.#stored.map(({ key }) => compare.version(key).greaterThan(0))];
  }

  /** @param view  the store or namespace of the transaction */
  seen(view: object): SeenSpan[] {
    const covered = this.#covered();
    if (covered === null) return [];
    const keys = this.#stored.map(({ key, modRevision }) => ({ name: toRootName(view, key), modRevision }));
    return [{ span: toRootSpan(view, covered), revision: this.#revision, keys }];
  }

  /** Yields the pending writes that come before the key `until`, or all of them for null. */
  *#insertions(pending: OwnWrite[], until: string | null): Generator<KeyValue> {
    for (let write = pending.at(-1); write !== undefined; write = pending.at(-1)) {
      if (until !== null && !this.#comesBefore(write.name, until)) return;
      pending.pop();
      this.#position = write.name;
      const seen = write.apply(null);
      if (seen !== null) yield seen;
    }
  }

  #covered(): KeyRange | null {
    const { key, end } = this.#range;
    if (this.#isComplete || end.length === 0) return this.#range;
    if (this.#position === null) return null;
    return this.#isDescending
      ? { key: fromByteString(this.#position), end }
      : { key, end: fromByteString(justAfter(this.#position)) };
  }

  #comesBefore(a: string, b: string): boolean {
    return this.#isDescending ? a > b : a < b;
  }
}
