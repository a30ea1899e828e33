import { hash } from '../../kernel/data/hash.ts';
import type { Operation } from './history.ts';

/**
 * A point in the linearizability search: which operations are linearized, and the resulting model state. `ended` is the
 * bit set of the completed operations that are linearized, and `optional` that of the indeterminate ones. To save
 * memory, `ended` leaves out its leading 32-bit words whose bits are all set, and `from` counts those words.
 */
interface Configuration<S> {
  readonly from: number;
  readonly ended: Uint32Array;
  readonly optional: Uint32Array;
  readonly state: S;
}

/**
 * Memoizes the dead ends of the linearizability search (Lowe's improvement on Wing and Gong). A configuration is a set
 * of linearized operations and the resulting state. The rest of the search does not depend on the order that produced a
 * configuration, so each is explored once.
 *
 * A dead end also covers every configuration that differs only by having linearized more indeterminate operations:
 * those operations are optional, so using them up opens no new continuation.
 *
 * Configurations are stored exactly, because a fingerprint collision would reject a valid history. The linearized
 * operations are mostly a prefix of the history, so only the words from the first gap onward are stored.
 */
export class Cache<S> {
  readonly #buckets = new Map<number, Configuration<S>[]>();
  readonly #equal: (a: S, b: S) => boolean;
  readonly #hash: (state: S) => number;
  /**
   * Bit set of the completed operations that are currently linearized. `#optional` is the same for indeterminate
   * operations, whose outcome is unknown.
   */
  readonly #ended: Uint32Array;
  readonly #optional: Uint32Array;
  /** For each operation, its bit index in `#ended` or `#optional`. */
  readonly #bits: readonly number[];
  readonly #isOptional: readonly boolean[];

  constructor(
    operations: readonly Operation[],
    equal: (a: S, b: S) => boolean,
    hashOf: (state: S) => number = (state) => hash(state).low,
  ) {
    this.#equal = equal;
    this.#hash = hashOf;
    this.#isOptional = operations.map(({ completeAt }) => completeAt === null);
    let optional = 0;
    this.#bits = this.#isOptional.map((isOptional, index) => (isOptional ? optional++ : index - optional));
    this.#ended = new Uint32Array(Math.ceil((operations.length - optional) / 32));
    this.#optional = new Uint32Array(Math.ceil(optional / 32));
  }

  /** Toggles whether an operation is linearized. */
  flip(operation: number): void {
    const words = this.#isOptional[operation] === true ? this.#optional : this.#ended;
    const bit = this.#bits[operation] as number;
    words[bit >>> 5] = ((words[bit >>> 5] as number) ^ (1 << (bit & 31))) >>> 0;
  }

  /** Returns whether the currently linearized operations, with this state, are a known dead end. */
  has(state: S): boolean {
    if (this.#buckets.size === 0) return false;
    const { from, ended } = this.#significant();
    const bucket = this.#buckets.get(this.#bucketKey(from, ended, state)) ?? [];
    return bucket.some(
      (known) =>
        known.from === from &&
        known.ended.length === ended.length &&
        known.ended.every((word, index) => word === ended[index]) &&
        known.optional.every((word, index) => (word & ~(this.#optional[index] as number)) === 0) &&
        this.#equal(known.state, state),
    );
  }

  add(state: S): void {
    const { from, ended } = this.#significant();
    const key = this.#bucketKey(from, ended, state);
    const configuration = { from, ended: ended.slice(), optional: this.#optional.slice(), state };
    const bucket = this.#buckets.get(key);
    if (bucket === undefined) this.#buckets.set(key, [configuration]);
    else bucket.push(configuration);
  }

  /**
   * Returns the `#ended` bit set without its leading all-ones words (counted in `from`) and its trailing zero words.
   */
  #significant(): { readonly from: number; readonly ended: Uint32Array } {
    const words = this.#ended;
    let from = 0;
    while (words[from] === 0xffffffff) from += 1;
    let end = words.length;
    while (end > from && words[end - 1] === 0) end -= 1;
    return { from, ended: words.subarray(from, end) };
  }

  #bucketKey(from: number, ended: Uint32Array, state: S): number {
    let key = Math.imul(this.#hash(state) ^ from, 0x9e3779b1);
    for (const word of ended) {
      key = Math.imul(key ^ word, 0x85ebca6b);
      key ^= key >>> 15;
    }
    return key;
  }
}
