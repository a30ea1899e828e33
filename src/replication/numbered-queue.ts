/**
 * A queue whose items can be found and removed by the numbers that it gives them. A process cannot use references for
 * that, because a copy of its state duplicates every object that is referenced twice.
 */
export class NumberedQueue<Item> {
  /** Oldest first, with null in the place of a removed item. Invariant: the first is not null. */
  readonly items: (Item | null)[] = [];
  firstNumber = 0;
  size = 0;

  get nextNumber(): number {
    return this.firstNumber + this.items.length;
  }

  get oldest(): Item | null {
    return this.items[0] ?? null;
  }

  get newest(): Item | null {
    return this.items.findLast((item) => item !== null) ?? null;
  }

  /** Returns the item's number. */
  push(item: Item): number {
    this.size += 1;
    return this.firstNumber + this.items.push(item) - 1;
  }

  get(number: number): Item | null {
    return number < this.firstNumber ? null : (this.items[number - this.firstNumber] ?? null);
  }

  /** Returns the item, or null if it has been removed before. */
  remove(number: number): Item | null {
    const item = this.get(number);
    if (item === null) return null;
    this.items[number - this.firstNumber] = null;
    this.size -= 1;
    for (; this.items[0] === null; this.firstNumber += 1) this.items.shift();
    return item;
  }
}
