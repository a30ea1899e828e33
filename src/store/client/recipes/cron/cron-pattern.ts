/** Finds the due times of a cron pattern. */

import { Cron } from 'croner';
import { InvalidArgumentError } from '../../kv/errors.ts';

/** Patterns have a resolution of one second. */
export const SECOND_MS = 1_000;

/** Returns the first due time after a given time, or null if there is none. */
export type NextTime = (afterMs: number) => number | null;

/** @throws InvalidArgumentError */
export function parsePattern(pattern: string, timeZone: string): NextTime {
  try {
    const times = new Cron(pattern, { timezone: timeZone });
    times.nextRun(new Date(0));
    return (afterMs) => times.nextRun(new Date(afterMs))?.getTime() ?? null;
  } catch (error) {
    throw new InvalidArgumentError(
      `invalid cron pattern '${pattern}' or time zone '${timeZone}': ${(error as Error).message}`,
    );
  }
}

/** Returns null if `id` is not the id of a schedule. */
export function parseScheduleId(id: string): { readonly pattern: string; readonly timeZone: string } | null {
  const space = id.lastIndexOf(' ');
  return space < 0 ? null : { pattern: id.slice(0, space), timeZone: id.slice(space + 1) };
}

/** Returns the due times of the schedule `id`. If this version cannot parse the id, the schedule is never due. */
export function timesOf(id: string): NextTime {
  const schedule = parseScheduleId(id);
  try {
    return schedule === null ? () => null : parsePattern(schedule.pattern, schedule.timeZone);
  } catch {
    return () => null;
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
