/**
 * A queue whose items can be found and removed by the numbers that it gives them. A process cannot use references for
 * that, because a copy of its state duplicates every object that is referenced twice.
 */
export class NumberedQueue<Item> {
  /** Oldest first, with null in the place of a removed item. */
  readonly items: (Item | null)[] = [];
  /** Number of `items[0]`. */
  baseNumber = 0;
  /** Number of the oldest item, or `nextNumber` if the queue is empty. */
  firstNumber = 0;
  /** Number of the newest item, unless the queue is empty. */
  lastNumber = 0;
  size = 0;

  get nextNumber(): number {
    return this.baseNumber + this.items.length;
  }

  get oldest(): Item | null {
    return this.get(this.firstNumber);
  }

  get newest(): Item | null {
    return this.get(this.lastNumber);
  }

  /** Appends an item, and returns its sequence number. */
  push(item: Item): number {
    this.size += 1;
    this.lastNumber = this.nextNumber;
    this.items.push(item);
    return this.lastNumber;
  }

  get(number: number): Item | null {
    return number < this.firstNumber ? null : (this.items[number - this.baseNumber] ?? null);
  }

  /** Removes and returns the item with this sequence number. Returns null if it was already removed. */
  remove(number: number): Item | null {
    const item = this.get(number);
    if (item === null) return null;
    this.items[number - this.baseNumber] = null;
    this.size -= 1;
    while (this.firstNumber < this.nextNumber && this.oldest === null) this.firstNumber += 1;
    while (this.lastNumber > this.firstNumber && this.newest === null) this.lastNumber -= 1;
    // Removing the start of a long array copies the rest, so it waits until half of the array is unused.
    const unused = this.firstNumber - this.baseNumber;
    if (2 * unused >= this.items.length) {
      this.items.splice(0, unused);
      this.baseNumber = this.firstNumber;
    }
    return item;
  }
}
