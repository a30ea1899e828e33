import { UsageError } from '../command.ts';

const TRUE = ['true', 't', 'yes', 'y', 'on', '1'];
const FALSE = ['false', 'f', 'no', 'n', 'off', '0'];

/** Returns the meaning of `true`, `Yes`, `off` and the like, or null for any other word. */
export function parseBoolean(given: string): boolean | null {
  const word = given.trim().toLowerCase();
  if (TRUE.includes(word)) return true;
  return FALSE.includes(word) ? false : null;
}

/**
 * Returns the error for a value that is not a boolean.
 *
 * @param what  name of the flag or setting
 */
export function notBoolean(given: string, what: string): UsageError {
  return new UsageError(`${what} must be true or false (also yes or no, on or off, 1 or 0): got '${given}'`);
}
