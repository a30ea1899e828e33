/** A first-in, first-out queue of any length. `Array.shift` copies a long array on every call. */
export class Fifo<Item> {
  #incoming: Item[] = [];
  /** The oldest items, with the oldest last. */
  #outgoing: Item[] = [];

  get length(): number {
    return this.#incoming.length + this.#outgoing.length;
  }

  get first(): Item | undefined {
    return this.#outgoing.length > 0 ? this.#outgoing.at(-1) : this.#incoming[0];
  }

  push(item: Item): void {
    this.#incoming.push(item);
  }

  /** Puts an item in front of all others. */
  unshift(item: Item): void {
    this.#outgoing.push(item);
  }

  shift(): Item | undefined {
    if (this.#outgoing.length === 0) {
      const empty = this.#outgoing;
      this.#outgoing = this.#incoming.reverse();
      this.#incoming = empty;
    }
    return this.#outgoing.pop();
  }

  clear(): void {
    this.#incoming = [];
    this.#outgoing = [];
  }
}
