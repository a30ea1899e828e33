/** Validates a cron pattern, and searches its due times. */

import { compilePattern, type NextTime } from '../../api/calls/cron-times.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';

/** Patterns have a resolution of one second. */
export const SECOND_MS = 1_000;

/** @throws InvalidArgumentError */
export function parsePattern(pattern: string, timeZone: string): NextTime {
  try {
    return compilePattern(pattern, timeZone);
  } catch (error) {
    throw new InvalidArgumentError(
      `invalid cron pattern '${pattern}' or time zone '${timeZone}': ${(error as Error).message}`,
    );
  }
}

export function isDue(nextTime: NextTime, atMs: number): boolean {
  return nextTime(atMs - SECOND_MS) === atMs;
}

/**
 * Returns the latest due time after `fromMs` and up to `untilMs`, or `fromMs` if there is none. It is a binary search,
 * so a year of times that are a second apart takes 25 steps.
 */
export function latestTime(nextTime: NextTime, fromMs: number, untilMs: number): number {
  let [lowMs, highMs] = [fromMs, untilMs];
  for (let nextMs = nextTime(lowMs); nextMs !== null && nextMs <= highMs; nextMs = nextTime(lowMs)) {
    const middleMs = Math.floor((nextMs + highMs) / 2);
    const laterMs = nextTime(middleMs);
    if (laterMs !== null && laterMs <= highMs) lowMs = laterMs;
    else [lowMs, highMs] = [nextMs, middleMs];
  }
  return lowMs;
}
