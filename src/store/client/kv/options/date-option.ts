import { describe } from '../../../../kernel/text/describe-value.ts';
import { InvalidArgumentError } from '../errors.ts';
import { parseTime } from './parse-time.ts';

/**
 * The accepted years. Times are stored as microseconds since 1970, which must be non-negative safe integers even if a
 * clock is wrong.
 */
const YEARS = { first: 1971, last: 2199 };
const DAY = /^\d{4}-\d\d-\d\d$/;

/**
 * Reads an option that is a `Date`, a time with its zone, or a day, which starts at midnight in UTC.
 * @throws InvalidArgumentError
 */
export function toDate(value: unknown, subject: string): Date {
  const date = new Date(typeof value === 'string' ? parseText(value, subject) : timeOfDate(value, subject));
  const year = date.getUTCFullYear();
  if (year >= YEARS.first && year <= YEARS.last) return date;
  const got = Number.isNaN(year) ? 'an invalid Date' : date.toISOString();
  throw new InvalidArgumentError(`${subject} must be in the years ${YEARS.first} to ${YEARS.last}: got ${got}`);
}

function parseText(text: string, subject: string): number {
  const parsed = parseTime(DAY.test(text) ? `${text}T00:00Z` : text, subject, 'a day such as 2027-03-01');
  if (typeof parsed === 'string') throw new InvalidArgumentError(parsed);
  return parsed;
}

/** Unlike `instanceof`, this accepts the dates of other realms, such as Jest's. */
function timeOfDate(value: unknown, subject: string): number {
  try {
    return Date.prototype.getTime.call(value);
  } catch {
    throw new InvalidArgumentError(
      `${subject} must be a Date, or a string such as '2027-03-01T14:05:00Z': got ${describe(value)}`,
    );
  }
}
