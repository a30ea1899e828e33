interface Timers {
  now(): number;
  setTimer(delayMs: number, callback: () => void): () => void;
}

/**
 * A timeout that is postponed or cleared far more often than it expires. Neither costs a simulator event: the underlying
 * timer stays, and is set again if it fires too early.
 */
export class Deadline {
  readonly #timers: Timers;
  readonly #onExpiry: () => void;
  #dueAtMs: number | null = null;
  #timer: { readonly atMs: number; readonly cancel: () => void } | null = null;

  constructor(timers: Timers, onExpiry: () => void) {
    this.#timers = timers;
    this.#onExpiry = onExpiry;
  }

  get isSet(): boolean {
    return this.#dueAtMs !== null;
  }

  set(delayMs: number): void {
    const dueAtMs = this.#timers.now() + delayMs;
    this.#dueAtMs = dueAtMs;
    if (this.#timer === null || this.#timer.atMs > dueAtMs) this.#setTimer(dueAtMs, delayMs);
  }

  clear(): void {
    this.#dueAtMs = null;
  }

  /** Clears the deadline and also cancels the underlying timer. */
  cancel(): void {
    this.#dueAtMs = null;
    this.#timer?.cancel();
    this.#timer = null;
  }

  #setTimer(atMs: number, delayMs: number): void {
    this.#timer?.cancel();
    this.#timer = { atMs, cancel: this.#timers.setTimer(delayMs, () => this.#fire(atMs)) };
  }

  #fire(atMs: number): void {
    this.#timer = null;
    if (this.#dueAtMs === null) return;
    const remainingMs = this.#dueAtMs - Math.max(atMs, this.#timers.now());
    if (remainingMs > 0) return this.#setTimer(this.#dueAtMs, remainingMs);
    this.#dueAtMs = null;
    this.#onExpiry();
  }
}
