import type { Clock } from '../../../client/kv/clock.ts';

const SKIP_MS = 60_000;

/** The jobs and groups that the store has refused to move. A dispatcher passes over them for a while. */
export class RefusedItems {
  readonly #clock: Clock;
  /** When to try each of a step's `items` again. */
  readonly #retryAtMs: Map<string, number> = new Map();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(item: string): void {
    this.#retryAtMs.set(item, this.#clock.now() + SKIP_MS);
  }

  has(item: string): boolean {
    return this.#retryAtMs.size > 0 && this.#retryAtMs.has(item);
  }

  expire(nowMs: number): void {
    for (const [item, atMs] of this.#retryAtMs) if (atMs <= nowMs) this.#retryAtMs.delete(item);
  }
}
