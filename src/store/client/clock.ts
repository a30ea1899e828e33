import { setTimeout as timeout } from 'node:timers/promises';

/**
 * Gives the time, the timers and the chance of the place where a store's client runs: this machine, or a simulation.
 * Code that takes them from here and nowhere else does the same in both.
 */
export interface Clock {
  /** Counts milliseconds since some moment in the past. They never go back. */
  now(): number;
  /** Tells the time of day, for calendars: it may be set, and differs from machine to machine. */
  date(): Date;
  /** Draws a number from 0 up to, but without, 1. */
  random(): number;
  /** Rejects with the signal's reason if that aborts before the time is over. */
  wait(ms: number, signal?: AbortSignal): Promise<void>;
  /** Calls back once, if the process has not ended before, nor the function returned been called. */
  after(ms: number, call: () => void): () => void;
  /** Keeps the process from ending until the function returned is called; a promise alone would not. */
  keepProcess(): () => void;
}

/** Keeps the process going while it has holders. */
const attention = setInterval(() => {}, 2 ** 31 - 1).unref();
let holders = 0;

/** Node fires a timer at once if it is set for longer than this. */
const TIMER_MS_MAX = 2 ** 31 - 1;

export const localClock: Clock = {
  now: () => performance.now(),
  date: () => new Date(),
  random: () => Math.random(),
  async wait(ms, signal) {
    await timeout(ms, undefined, { signal }).catch((error: unknown) => {
      signal?.throwIfAborted();
      throw error;
    });
  },
  after(ms, call) {
    const stepMs = Math.min(ms, TIMER_MS_MAX);
    let stop = (): void => clearTimeout(timer);
    const next = (): void => {
      if (ms <= stepMs) call();
      else stop = localClock.after(ms - stepMs, call);
    };
    const timer = setTimeout(next, stepMs).unref();
    return () => stop();
  },
  keepProcess() {
    holders += 1;
    if (holders === 1) attention.ref();
    return () => {
      holders -= 1;
      if (holders === 0) attention.unref();
    };
  },
};
