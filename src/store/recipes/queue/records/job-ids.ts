import { describe } from '../../../../kernel/text/describe-value.ts';
import { toKey } from '../../../client/kv/bytes.ts';
import type { Clock } from '../../../client/kv/clock.ts';
import { InvalidArgumentError } from '../../../client/kv/errors.ts';

/** Number of base-36 digits in a microsecond timestamp, for the years 1974 to 2085. */
const TIME_LENGTH = 10;

/** Generates a job id: the time in base 36, followed by random characters. */
export function generateId(clock: Clock, micros: number): string {
  return `${micros.toString(36)}${clock.random().toString(36).slice(2, 10)}`;
}

/** Returns the time at which an id was generated. For any other id the result means nothing, and may be NaN. */
export function microsInId(id: string): number {
  return Number.parseInt(id.slice(0, TIME_LENGTH), 36);
}

/**
 * Validates the id of a job or a group, and converts a number to a string. An object is refused, because different
 * objects can have the same string form.
 */
export function toId(id: unknown, what: string = "a job's id"): string {
  if (typeof id === 'bigint' || Number.isFinite(id)) return String(id);
  if (typeof id !== 'string' || id === '') {
    const advice = typeof id === 'object' && id !== null ? '; pass one of its fields, or convert it to a string' : '';
    throw new InvalidArgumentError(`${what} must be a non-empty string or a number: got ${describe(id)}${advice}`);
  }
  toKey(id, what);
  return id;
}
