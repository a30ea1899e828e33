import type { RetryClock } from '../../../api/calls/retry.ts';

/** A clock that jumps to the end of the next sleep whenever no promise continuation is left to run. */
export class VirtualClock implements Required<RetryClock> {
  #nowMs = 0;
  readonly #sleepers = new Map<number, PromiseWithResolvers<void>>();

  realNow(): number {
    return this.#nowMs;
  }

  sleep(delayMs: number): Promise<void> {
    if (this.#sleepers.size === 0) setImmediate(() => this.#advance());
    const dueMs = this.#nowMs + delayMs;
    const sleeper = this.#sleepers.get(dueMs) ?? Promise.withResolvers();
    this.#sleepers.set(dueMs, sleeper);
    return sleeper.promise;
  }

  #advance(): void {
    this.#nowMs = Math.min(...this.#sleepers.keys());
    this.#sleepers.get(this.#nowMs)?.resolve();
    this.#sleepers.delete(this.#nowMs);
    if (this.#sleepers.size > 0) setImmediate(() => this.#advance());
  }
}
