import { commaProblem, DECIMAL, scaled } from './quantity.ts';

export const SECOND_MS = 1_000;
const MINUTE_MS = 60_000;
export const HOUR_MS = 3_600_000;
export const DAY_MS = 86_400_000;

/** Milliseconds per unit, with its spellings. The first spelling is the one that errors use. */
const UNITS: readonly (readonly [ms: number, names: readonly string[]])[] = [
  [7 * DAY_MS, ['w', 'week', 'weeks']],
  [DAY_MS, ['d', 'day', 'days']],
  [HOUR_MS, ['h', 'hr', 'hrs', 'hour', 'hours']],
  [MINUTE_MS, ['m', 'min', 'mins', 'minute', 'minutes']],
  [SECOND_MS, ['s', 'sec', 'secs', 'second', 'seconds']],
  [1, ['ms', 'msec', 'millisecond', 'milliseconds']],
];

const ROUNDED_UNITS: readonly (readonly [ms: number, name: string])[] = [
  [DAY_MS, 'days'],
  [HOUR_MS, 'h'],
  [MINUTE_MS, 'min'],
];

const BARE = new RegExp(`^${DECIMAL}$`);
const PART = new RegExp(`(${DECIMAL})\\s*(\\p{L}*)\\s*`, 'guy');

export interface DurationRule {
  /** Unit of a bare number, in milliseconds. If absent, a unit is required. */
  readonly bareMs?: number;
  /** The duration must be a multiple of this. If absent, it is rounded up to whole milliseconds. */
  readonly stepMs?: number;
  readonly minMs: number;
  readonly maxMs: number;
}

/** The rule for a duration that requires a unit, such as `5m`, and has no practical upper limit. */
export const ANY_DURATION: DurationRule = { minMs: 1, maxMs: 1_000_000 * DAY_MS };

/**
 * Parses `500ms`, `1.5h`, `1h30m` or `2 days` into whole milliseconds.
 * @param what  names the flag or option in the error
 * @param ErrorClass  the class of the error that is thrown for invalid input
 */
export function readDuration(
  given: string,
  what: string,
  { bareMs, stepMs, minMs, maxMs }: DurationRule,
  ErrorClass: new (message: string) => Error,
): number {
  const refuse = (why: string): Error =>
    new ErrorClass(`${what} must be a duration, such as 30s, 1h30m or 7d: got '${given}'; ${why}`);
  const text = given.trim();
  const ms = bareMs !== undefined && BARE.test(text) ? scaled(text, bareMs) : sumOfParts(text, refuse);
  if (Math.ceil(ms) < minMs) throw refuse(`the minimum is ${formatDuration(minMs)}`);
  if (!(ms <= maxMs)) throw refuse(`the maximum is ${formatDuration(maxMs)}`);
  if (stepMs !== undefined && ms % stepMs !== 0) throw refuse(`it must be a multiple of ${formatDuration(stepMs)}`);
  return Math.ceil(ms);
}

function sumOfParts(text: string, refuse: (why: string) => Error): number {
  const parts = [...text.matchAll(PART)];
  if (text === '' || parts.map(([part]) => part).join('') !== text) {
    throw refuse(commaProblem(text) ?? 'write a number without a sign, then the unit');
  }
  let sum = 0;
  for (const [, number = '', unit = ''] of parts) {
    if (unit === '') throw refuse(`${number} needs a unit`);
    if (unit === 'M' && !/\d\s*[HS]/.test(text))
      throw refuse("'M' is ambiguous, so write m for minutes, or count months in days");
    const [unitMs] = UNITS.find(([, names]) => names.includes(unit.toLowerCase())) ?? [];
    if (unitMs === undefined) throw refuse(`unknown unit '${unit}', expected ms, s, m, h, d or w`);
    sum += scaled(number, unitMs);
  }
  return sum;
}

/**
 * Formats a duration. By default the text is exact, in the largest unit that divides the duration, and can be parsed
 * again: `90s`.
 * @param decimals  rounds the duration to this many decimals of a unit that suits its size: `2.5 min`
 */
export function formatDuration(ms: number, decimals?: number): string {
  if (decimals === undefined) {
    const [unitMs, [name]] = UNITS.find(([each]) => ms % each === 0) ?? [1, ['ms']];
    return `${ms / unitMs}${name}`;
  }
  const [unitMs, name] = ROUNDED_UNITS.find(([each]) => ms >= 2 * each) ?? [SECOND_MS, 's'];
  return `${(ms / unitMs).toFixed(decimals)} ${name}`;
}
