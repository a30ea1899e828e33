import { equalInOrder } from '../../../kernel/data/equal.ts';
import { hashInOrder } from '../../../kernel/data/hash.ts';

/**
 * Interns plain values: assigns each distinct value a small integer id, so that states can store and compare ids. Hash
 * collisions are resolved by deep comparison. Maps, sets and objects that differ only in insertion order are distinct,
 * because a process can observe that order.
 */
export class Interner<T> {
  readonly #values: T[] = [];
  readonly #byHash = new Map<number, number[]>();
  readonly #merges: boolean;

  /**
   * @param merges  if false, every value gets a new id without a lookup, which suits large values that seldom repeat
   */
  constructor(merges = true) {
    this.#merges = merges;
  }

  get size(): number {
    return this.#values.length;
  }

  id(value: T): number {
    if (!this.#merges) return this.#values.push(value) - 1;
    const key = hashInOrder(value).low >>> 2; // small integers are the fastest Map keys
    const ids = this.#byHash.get(key);
    if (ids !== undefined) for (const id of ids) if (equalInOrder(this.#values[id], value)) return id;
    const id = this.#values.length;
    this.#values.push(value);
    if (ids === undefined) this.#byHash.set(key, [id]);
    else ids.push(id);
    return id;
  }

  get(id: number): T {
    return this.#values[id] as T;
  }
}
