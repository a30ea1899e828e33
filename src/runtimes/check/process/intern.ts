import { equalInOrder, hashInOrder } from '../../../kernel/index.ts';

/**
 * Gives each distinct plain value a small number, so that what holds many of them can hold numbers, and equality is
 * equality of numbers. Values that only share a hash are told apart by comparing them. The order of insertion into
 * maps, sets and objects tells values apart, for a process can.
 */
export class Interner<T> {
  readonly #values: T[] = [];
  readonly #byHash = new Map<number, number[]>();
  readonly #merges: boolean;

  /** @param merges  if false, each value is taken for a new one: for large values, of which few come again */
  constructor(merges = true) {
    this.#merges = merges;
  }

  get size(): number {
    return this.#values.length;
  }

  id(value: T): number {
    if (!this.#merges) return this.#values.push(value) - 1;
    const key = hashInOrder(value).low >>> 2; // a small integer is found fastest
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
