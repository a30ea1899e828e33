import { randomBytes } from 'node:crypto';
import { runSlice } from '../../runtimes/host/disk-wait-detector.ts';
import { keepProcess, monotonicNow, nextTurn, realSleep, repeat, Timeout } from '../../runtimes/host/time.ts';
import type { Environment } from './environment.ts';

const RESOLVED = Promise.resolve();

/** The clock, timers and random source of this machine. */
export const realEnvironment: Environment = {
  now: monotonicNow,
  realNow: () => performance.now(),
  setTimer(delayMs, callback) {
    const timeout = new Timeout(delayMs, callback, false);
    return () => timeout.cancel();
  },
  repeat,
  sleep: realSleep,
  yieldToEventLoop: nextTurn,
  runSlice,
  afterStep: () => RESOLVED,
  keepProcess,
  randomBytes: (count) => randomBytes(count),
};
