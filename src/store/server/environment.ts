/** Time, timers and randomness. A member and its services take them from here, so that a simulator can supply its own. */
export interface Environment {
  /** Monotonic time in milliseconds. Follows a test's fake timers. */
  now(): number;
  /**
   * Monotonic time in milliseconds that ignores a test's fake timers. Use it to measure time slices, and for deadlines
   * of work that takes real time.
   */
  realNow(): number;
  /** Calls back once after a delay, without keeping the process alive. Returns a function that cancels the timer. */
  setTimer(delayMs: number, callback: () => void): () => void;
  /** Calls back at an interval, without keeping the process alive. Returns a function that stops the calls. */
  repeat(intervalMs: number, callback: () => void): () => void;
  /** Resolves after a delay in real time, and keeps the process alive until then. */
  sleep(delayMs: number): Promise<void>;
  /** Resolves after pending I/O has been handled, like `setImmediate`. */
  yieldToEventLoop(): Promise<void>;
  /** Runs one slice of a long read, in which `hasWaitedForDisk` may become true. */
  runSlice<Result>(work: () => Result): Result;
  /**
   * Resolves once the node has finished handling its current event (a message or a timer), and before it handles the
   * next event.
   */
  afterStep(): Promise<void>;
  /** Keeps the process alive until the returned function is called. */
  keepProcess(): () => void;
  randomBytes(count: number): Buffer;
}

/** Resolves after a delay, without keeping the process alive. */
export function backgroundDelay(environment: Environment, delayMs: number): Promise<void> {
  return new Promise((resolve) => environment.setTimer(delayMs, resolve));
}
