import { isTooLarge } from '../client/kv/transact/commit-if.ts';

/**
 * The number of items for the next transaction of a series. Only the store knows its limits, which may be below etcd's
 * defaults, so the size halves after a batch that has failed. The caller decides whether and how fast it grows again.
 */
export class BatchSize {
  readonly #itemsMax: number;
  #items: number;

  constructor(itemsMax: number, firstItems: number = itemsMax) {
    this.#itemsMax = itemsMax;
    this.#items = firstItems;
  }

  get items(): number {
    return this.#items;
  }

  /** Sets the size after a success, within 1 and the maximum. */
  resize(items: number): void {
    this.#items = Math.max(1, Math.min(items, this.#itemsMax));
  }

  /** Limits the size to half of a batch that has failed. The late failure of an earlier, larger batch cannot raise it. */
  halve(failedItems: number): void {
    this.#items = Math.min(this.#items, Math.ceil(failedItems / 2));
  }

  /** Halves the size if the store rejected a batch as too large. Returns whether a smaller batch can be tried. */
  halveIfTooLarge(error: unknown, failedItems: number): boolean {
    if (!isTooLarge(error)) return false;
    this.halve(failedItems);
    return failedItems > 1;
  }
}
