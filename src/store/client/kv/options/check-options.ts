import { isRecord } from '../../../../kernel/is-object.ts';
import { type OptionTable, optionsProblem } from '../../../../kernel/options.ts';
import { describe } from '../../../../kernel/text/describe-value.ts';
import { InvalidArgumentError } from '../errors.ts';

const NO_OPTIONS: OptionTable = {};

/**
 * Validates the options of a store call, by the rules of `kernel/options.ts`.
 * @param subject  the owner of the options, as users write it: `put()`, or `"backup"` for an option with nested options
 * @throws InvalidArgumentError  for an unknown option, or a value of the wrong type
 */
export function checkOptions(subject: string, options: unknown, table: OptionTable): void {
  const problem = optionsProblem(subject, options, table);
  if (problem !== null) throw new InvalidArgumentError(problem);
}

/**
 * Returns a call's options, or undefined if the call is the callback of `map`, which passes an index and its array
 * instead.
 */
export function unlessMapped<Options>(options: Options, array: unknown): Options | undefined {
  return typeof options === 'number' && Array.isArray(array) ? undefined : options;
}

/**
 * Checks and returns the options of a call on one key, job or message. Such a call may be the callback of `map`.
 * @param surplus  the argument after the options. An object there holds options too, as in BullMQ's `add(name, data, options)`
 */
export function itemOptions<Options extends object>(
  subject: string,
  options: Options,
  surplus: unknown,
  table: OptionTable,
): Partial<Options> {
  if (unlessMapped(options, surplus) === undefined) return {};
  checkOptions(subject, options, table);
  if (!isRecord(surplus)) return options;
  throw new InvalidArgumentError(
    `${subject} takes one object of options, as its second argument: got a third argument`,
  );
}

/**
 * Rejects options for a call that has none, but that a caller might expect to take a condition or a limit.
 * @param array  the argument after `surplus`
 */
export function refuseOptions(subject: string, surplus: unknown, array?: unknown): void {
  checkOptions(subject, unlessMapped(surplus, array), NO_OPTIONS);
}

/** @param what  names the argument in the error */
export function requireFunction(what: string, value: unknown): void {
  if (typeof value !== 'function') throw new InvalidArgumentError(`${what} must be a function: got ${describe(value)}`);
}
