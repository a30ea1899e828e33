/**
 * Lets one client's waiters for a semaphore share a watch. Permits are granted in order, so no waiter can acquire
 * before an earlier one. So only the first waiter watches the queue, and the others sleep until an earlier waiter
 * leaves.
 */
import { toByteString } from '../../api/byte-string.ts';
import { untilAborted } from '../../api/calls/until-aborted.ts';

/**
 * Number of sleepers that each departing waiter wakes. More than one, so that wake-ups fan out while many permits are
 * free.
 */
const WOKEN_BY_EACH = 2;

/** For each store or namespace, the waiters of each semaphore, sorted by create revision. */
const waitersByStore = new WeakMap<object, Map<string, LocalWaiter[]>>();

export class LocalWaiter {
  readonly #semaphores: Map<string, LocalWaiter[]>;
  readonly #id: string;
  readonly #waiters: LocalWaiter[];
  readonly #createRevision: number;
  /** Wakes this waiter, or null if it is not sleeping. */
  #wake: (() => void) | null = null;

  constructor(store: object, name: Uint8Array, permits: number, createRevision: number) {
    this.#semaphores = waitersByStore.get(store) ?? new Map();
    waitersByStore.set(store, this.#semaphores);
    this.#id = `${permits}/${toByteString(name)}`;
    this.#waiters = this.#semaphores.get(this.#id) ?? [];
    this.#semaphores.set(this.#id, this.#waiters);
    this.#createRevision = createRevision;
    const position = this.#waiters.findLastIndex((other) => other.#createRevision < createRevision) + 1;
    this.#waiters.splice(position, 0, this);
  }

  /** Returns null for the first waiter, which must watch. Otherwise resolves when a permit may be free. */
  sleep(signal: AbortSignal): Promise<void> | null {
    if (this.#waiters[0] === this) return null;
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#wake = resolve;
    return untilAborted(promise, signal);
  }

  /** Must be called when the waiter has its permit, or has given up. */
  leave(): void {
    const waiters = this.#waiters;
    waiters.splice(waiters.indexOf(this), 1);
    if (waiters.length === 0) this.#semaphores.delete(this.#id);
    const sleeping = waiters.values().filter((other) => other.#wake !== null);
    for (const other of sleeping.take(WOKEN_BY_EACH)) {
      other.#wake?.();
      other.#wake = null;
    }
  }
}
