/** An uploader's clock, and how its loops wait. No wait keeps the process alive. */
import { exponentialBackoff } from '../../../kernel/backoff.ts';
import { realNow, repeat } from '../../../runtimes/host/time.ts';
import { onAbort } from '../../api/calls/abort.ts';

export interface UploaderClock {
  /** The wall clock, in whole milliseconds since the Unix epoch. */
  wallMs(): number;
  /** Monotonic time, in milliseconds. */
  elapsedMs(): number;
  /** Calls back once after a delay. Returns a function that cancels the timer. */
  after(delayMs: number, call: () => void): () => void;
}

/** The real clock. Its timers keep running under a test's fake timers, so that `close()` can finish. */
export const systemClock: UploaderClock = {
  wallMs: () => Date.now(),
  elapsedMs: realNow,
  after(delayMs, call) {
    const stop = repeat(delayMs, () => {
      stop();
      call();
    });
    return stop;
  },
};

/** A condition variable: loops wait for a predicate, and each change of state is followed by `notify`. */
export class Condition {
  readonly #clock: UploaderClock;
  readonly #waiters = new Set<() => void>();

  constructor(clock: UploaderClock) {
    this.#clock = clock;
  }

  notify(): void {
    for (const check of this.#waiters) check();
  }

  /** Resolves once the predicate has been true or the timeout has passed. Rejects with the reason of an abort. */
  async until(isMet: () => boolean, signal: AbortSignal, timeoutMs?: number): Promise<void> {
    signal.throwIfAborted();
    if (isMet()) return;
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const check = (): void => {
      if (isMet()) resolve();
    };
    this.#waiters.add(check);
    const stopListening = onAbort(signal, () => reject(signal.reason));
    const cancelTimer = timeoutMs === undefined ? null : this.#clock.after(timeoutMs, resolve);
    try {
      await promise;
    } finally {
      this.#waiters.delete(check);
      stopListening();
      cancelTimer?.();
    }
  }

  pause(delayMs: number, signal: AbortSignal): Promise<void> {
    return this.until(() => false, signal, delayMs);
  }
}

const BACKOFF_MS_MIN = 100;

/** The exponential backoff after this many failures in a row. */
export function backoffMs(failures: number, maxMs: number): number {
  return exponentialBackoff(BACKOFF_MS_MIN, failures, maxMs);
}
