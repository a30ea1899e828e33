/** Computes the due times of a cron's schedule, for clients and for a member's metrics. */

import { Cron } from 'croner';

/** Returns the first due time after a given time, or null if there is none. */
export type NextTime = (afterMs: number) => number | null;

/** Throws if the pattern or the time zone is invalid. */
export function compilePattern(pattern: string, timeZone: string): NextTime {
  const times = new Cron(pattern, { timezone: timeZone });
  times.nextRun(new Date(0));
  return (afterMs) => times.nextRun(new Date(afterMs))?.getTime() ?? null;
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
    return schedule === null ? () => null : compilePattern(schedule.pattern, schedule.timeZone);
  } catch {
    return () => null;
  }
}
