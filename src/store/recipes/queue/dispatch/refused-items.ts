import type { Clock } from '../../../client/kv/clock.ts';

const SKIP_MS = 60_000;

/** Jobs and groups whose state change the store rejected. A dispatcher skips them for a while. */
export class RefusedItems {
  readonly #clock: Clock;
  /** Monotonic time at which to retry each rejected job or group. */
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
