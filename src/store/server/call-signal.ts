import type { AbortSignalLike } from '../api/calls/abort.ts';

/** Shared by all calls, because creating an error captures a stack trace. */
const CANCELLED: unknown = AbortSignal.abort().reason;

/**
 * A lightweight abort signal that fires when a handler's call ends. An `AbortController` per call would be too costly:
 * it takes 2.5 µs to listen to, and 16 µs to abort.
 */
export class CallSignal implements AbortSignalLike {
  #isAborted = false;
  #listeners: Set<() => void> | null = null;

  get aborted(): boolean {
    return this.#isAborted;
  }

  get reason(): unknown {
    return this.#isAborted ? CANCELLED : undefined;
  }

  throwIfAborted(): void {
    if (this.#isAborted) throw CANCELLED;
  }

  addEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners ??= new Set();
    this.#listeners.add(listener);
  }

  removeEventListener(_type: 'abort', listener: () => void): void {
    this.#listeners?.delete(listener);
  }

  /** Calls the listeners. Only the first call has an effect. */
  abort(): void {
    if (this.#isAborted) return;
    this.#isAborted = true;
    if (this.#listeners !== null) for (const listener of this.#listeners) listener();
    this.#listeners = null;
  }

  /** Returns a standard signal that aborts with this one, for `AbortSignal.any` and Node's functions. */
  toAbortSignal(): AbortSignal {
    if (this.#isAborted) return AbortSignal.abort(CANCELLED);
    const controller = new AbortController();
    this.addEventListener('abort', () => controller.abort(CANCELLED));
    return controller.signal;
  }
}
