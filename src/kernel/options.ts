/**
 * The rule for the options of every public call: they are an object, each name is known, and each value has its declared
 * type. `undefined` means the default. JavaScript callers have no compiler to catch a mistake, and an ignored option
 * makes a call do something other than what it says.
 */
import { describe } from './text/describe-value.ts';

/** An option's type, or the list of its values. The call itself validates a `custom` option, and the range of any other. */
type OptionType = keyof typeof EXPECTED | 'custom' | readonly string[];

export type OptionTable = Readonly<Record<string, OptionType>>;

/** The table for a type of options. The compiler rejects a table that lacks an option, or gives it another type. */
export type OptionTypes<Options> = {
  readonly [Name in keyof Options]-?: TypeOf<Exclude<Options[Name], undefined>> | 'custom';
};

type TypeOf<Value> = [Value] extends [boolean]
  ? 'boolean'
  : [Value] extends [number]
    ? 'number'
    : [Value] extends [string]
      ? string extends (Value extends object ? string : Value)
        ? 'string'
        : readonly Value[]
      : [Value] extends [{ readonly aborted: boolean }]
        ? 'signal'
        : [Value] extends [((...parameters: never[]) => unknown) | (new (...parameters: never[]) => unknown)]
          ? 'function'
          : ContainerOf<Value> | 'custom';

type ContainerOf<Value> = [Value] extends [readonly unknown[]]
  ? 'array'
  : [Value] extends [ReadonlyMap<unknown, unknown>]
    ? 'map'
    : [Value] extends [object]
      ? 'object'
      : never;

const EXPECTED = {
  boolean: 'true or false',
  number: 'a number',
  string: 'a string',
  function: 'a function',
  signal: 'an AbortSignal',
  array: 'an array',
  map: 'a Map',
  object: 'an object',
};

/**
 * Validates options against `table`. Returns an error message, or null if they are valid.
 * @param subject  name of the call or parent option for the message, such as `put()` or `"backup"`
 */
export function optionsProblem(subject: string, options: unknown, table: OptionTable): string | null {
  if (options === undefined) return null;
  if (!isOptionsObject(options))
    return `the options of ${subject} must be an object: got ${describe(options)}. ${listOptions(table)}`;
  for (const name in options) {
    const type = Object.hasOwn(table, name) ? table[name] : undefined;
    if (type === undefined) {
      if (Object.hasOwn(options, name)) return `${subject} has no option "${name}". ${listOptions(table)}`;
      continue;
    }
    const value = options[name];
    if (value === undefined || type === 'custom' || hasType(value, type)) continue;
    const expected = typeof type === 'string' ? EXPECTED[type] : `one of ${type.map(describe).join(', ')}`;
    return `the option "${name}" of ${subject} must be ${expected}: got ${describe(value)}`;
  }
  return null;
}

/** False for an array, a thenable, a `Map` and the like, whose contents are no options. An `AbortController` has one. */
function isOptionsObject(value: unknown): value is Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null) return false;
  if (value.constructor === Object) return true;
  return 'signal' in value || (Object.prototype.toString.call(value) === '[object Object]' && !('then' in value));
}

function hasType(value: unknown, type: Exclude<OptionType, 'custom'>): boolean {
  if (typeof type !== 'string') return typeof value === 'string' && type.includes(value);
  if (type === 'signal') return typeof value === 'object' && value !== null && 'aborted' in value;
  if (type === 'array') return Array.isArray(value);
  if (type === 'map') return Object.prototype.toString.call(value) === '[object Map]';
  return type === 'object' ? isOptionsObject(value) : typeof value === type;
}

function listOptions(table: OptionTable): string {
  const names = Object.keys(table);
  return names.length === 0 ? 'It takes no options' : `Valid options: ${names.join(', ')}`;
}
