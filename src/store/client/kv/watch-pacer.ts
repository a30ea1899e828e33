import { untilAborted } from '../../api/calls/until-aborted.ts';
import type { Clock } from './clock.ts';

const OPENING_MAX = 250;
/** Maximum time for which watches that get no response block the start of other watches. */
const STALL_MS = 1_000;

/**
 * Limits how many watches start or reconnect at once. After a member's restart, all of a client's watches would
 * otherwise do so in one turn of the event loop, and its calls would time out and its leases expire meanwhile.
 */
export class WatchPacer {
  readonly #clock: Pick<Clock, 'after'>;
  /** The watches that were admitted, and have no response yet. */
  readonly #opening = new Set<object>();
  /** For each waiting watch, in arrival order, the callback that admits it. */
  readonly #waiting = new Map<object, () => void>();
  /** Cancels the stall timer. Null while no watch waits. */
  #stopTimer: (() => void) | null = null;

  constructor(clock: Pick<Clock, 'after'>) {
    this.#clock = clock;
  }

  /**
   * Returns null if the watch may open at once. Otherwise returns a promise that resolves on admission, or rejects when
   * the signal aborts.
   */
  enter(watch: object, signal: AbortSignal): Promise<void> | null {
    if (this.#opening.size < OPENING_MAX || this.#opening.has(watch)) {
      this.#opening.add(watch);
      return null;
    }
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.set(watch, resolve);
    this.#admit();
    return untilAborted(promise, signal);
  }

  /** Releases a watch's slot. Must be called at the watch's first response or key, and when it ends. */
  leave(watch: object): void {
    if (this.#opening.delete(watch) || this.#waiting.delete(watch)) this.#admit();
  }

  #admit(): void {
    for (const [watch, resume] of this.#opening.size < OPENING_MAX ? this.#waiting : []) {
      this.#waiting.delete(watch);
      resume();
      if (this.#opening.add(watch).size === OPENING_MAX) break;
    }
    if (this.#waiting.size > 0) {
      this.#stopTimer ??= this.#clock.after(STALL_MS, () => this.#onTimer());
    } else {
      this.#stopTimer?.();
      this.#stopTimer = null;
    }
  }

  #onTimer(): void {
    this.#stopTimer = null;
    this.#opening.clear();
    this.#admit();
  }
}
