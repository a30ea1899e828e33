import { hostname } from 'node:os';
import { isTimeFaked, keepProcess, monotonicNow, repeat, sleep, Timeout } from '../../../runtimes/host/time.ts';

/**
 * The source of time, timers and randomness for a store's client: the real machine, or a simulation.
 */
export interface Clock {
  /** Monotonic time in milliseconds, from an arbitrary origin. Use it to measure durations. */
  now(): number;
  /** Wall-clock time. It can jump, and it differs between machines. */
  date(): Date;
  /** Returns a random number in [0, 1). */
  random(): number;
  /** Resolves after `ms` milliseconds. Rejects with the signal's reason if the signal aborts first. */
  wait(ms: number, signal?: AbortSignal): Promise<void>;
  /**
   * Calls `call` once after `ms` milliseconds, and returns a function that cancels the timer. The timer does not keep
   * the process alive.
   */
  after(ms: number, call: () => void): () => void;
  /** Like `after`, but in real time under a test's fake timers. A simulated clock does not need it. @internal */
  afterUnfaked?(ms: number, call: () => void): () => void;
  /** Whether a test's fake timers are installed, so that time may stand still. @internal */
  isFaked?(): boolean;
  /** Whether this is a simulation's clock, whose runs must be repeatable. @internal */
  readonly isSimulated?: true;
  /** Keeps the process alive until the returned function is called. A pending promise alone does not. */
  keepProcess(): () => void;
  /** The process in which the client runs. @internal */
  readonly process: { readonly host: string; readonly pid: number };
}

export const localClock: Clock = {
  now: monotonicNow,
  date: () => new Date(),
  random: () => Math.random(),
  wait: sleep,
  after(ms, call) {
    const timeout = new Timeout(ms, call, false);
    return () => timeout.cancel();
  },
  afterUnfaked: (ms, call) => (isTimeFaked() ? afterRealTime(ms, call) : localClock.after(ms, call)),
  isFaked: isTimeFaked,
  keepProcess,
  process: { host: hostname(), pid: process.pid },
};

/** Like `Clock.after`, but in real time even if a test installs fake timers before it fires. */
export function afterRealTime(ms: number, call: () => void): () => void {
  const stop = repeat(ms, () => {
    stop();
    call();
  });
  return stop;
}
