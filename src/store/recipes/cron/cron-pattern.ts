/** Validates a cron pattern, and searches its due times. */

import { describe } from '../../../kernel/text/describe-value.ts';
import { compilePattern, type NextTime } from '../../api/calls/cron-times.ts';
import { InvalidArgumentError } from '../../client/kv/errors.ts';

/** Patterns have a resolution of one second. */
export const SECOND_MS = 1_000;

/**
 * The unambiguous time zone abbreviations. The runtime accepts more, but reads `BST` as Bangladesh and `IST` as India,
 * and `EST` has no daylight saving time.
 */
const ZONE_ABBREVIATIONS: readonly string[] = ['UTC', 'GMT', 'CET', 'EET', 'WET'];

/**
 * Parses the arguments of `cron()`. Stored schedules are parsed by `timesOf` instead, which accepts every pattern that
 * any release accepted.
 * @throws InvalidArgumentError
 */
export function parsePattern(pattern: string, timeZone: string): NextTime {
  if (typeof pattern !== 'string')
    throw new InvalidArgumentError(`a cron pattern must be a string such as '0 3 * * *': got ${describe(pattern)}`);
  if (!isTimeZone(timeZone))
    throw new InvalidArgumentError(`timeZone must be a name such as 'Europe/London' or 'UTC': got '${timeZone}'`);
  const problem = dialectProblem(pattern.trim().split(/\s+/));
  if (problem !== null) throw new InvalidArgumentError(`invalid cron pattern '${pattern}': ${problem}`);
  try {
    return compilePattern(pattern, timeZone);
  } catch (error) {
    throw new InvalidArgumentError(`invalid cron pattern '${pattern}': ${(error as Error).message}`);
  }
}

function isTimeZone(name: string): boolean {
  if (/^[a-z]{3}$/i.test(name) && !ZONE_ABBREVIATIONS.includes(name.toUpperCase())) return false;
  try {
    new Intl.DateTimeFormat('en', { timeZone: name });
    return true;
  } catch {
    return false;
  }
}

/**
 * Returns an error message for a pattern written for a scheduler that uses `?` and would mean something else here.
 * Amazon EventBridge's sixth field is the year, and not the second. Quartz counts Sunday as 1.
 */
function dialectProblem(fields: readonly string[]): string | null {
  if (fields.length < 5) return null;
  const [dayOfMonth, dayOfWeek] = fields.length === 5 ? [2, 4] : [3, 5];
  const isMisplaced = (field: string, at: number): boolean =>
    field.includes(':') || (field.includes('?') && at !== dayOfMonth && at !== dayOfWeek);
  if (fields.some(isMisplaced))
    return 'its fields must be minute, hour, day of month, month and day of week. A sixth field comes first, and is the second. Only a day can be "?"';
  if (fields.length > 5 && fields[dayOfMonth] === '?' && /(^|[,+-])\d/.test(String(fields[dayOfWeek])))
    return 'with "?", name the day of the week, as in MON, because schedulers differ in how they number the days';
  return null;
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
