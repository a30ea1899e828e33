import { print } from '../../../kernel/data/print.ts';
import { isMisspelling } from '../../../kernel/text/nearest.ts';
import { HistoryError } from '../history.ts';

/** A parsed value and the line on which it starts. */
export interface Form {
  readonly line: number;
  readonly value: unknown;
}

export function malformed(line: number, what: string): HistoryError {
  return new HistoryError('malformed', `line ${line}: ${what}`);
}

/** Fields that Jepsen adds to events and that no check uses. */
export const IGNORED_FIELDS: readonly string[] = [
  'index',
  'error',
  'exception',
  'link',
  'node',
  'debug',
  'final?',
  'clock-offsets',
];

/** Throws on any field that is not in `known`, so that a misspelt field is not mistaken for an absent one. */
export function refuseUnknownFields(value: object, line: number, known: readonly string[], what: string): void {
  const unknown = Object.keys(value).find((name) => !known.includes(name));
  if (unknown === undefined) return;
  const advice = `the fields of ${what} are ${known.join(', ')}`;
  throw malformed(line, `unknown field ${unknown}: ${advice}`);
}

/**
 * Throws on an unknown field whose name is one typo away from a known field that the record lacks. Other unknown fields
 * are allowed, because tests may record extra data.
 */
export function refuseMisspeltFields(value: object, line: number, known: readonly string[]): void {
  for (const name of Object.keys(value)) {
    if (known.includes(name) || IGNORED_FIELDS.includes(name)) continue;
    const meant = known.find((field) => !(field in value) && isMisspelling(name, field));
    if (meant !== undefined) throw malformed(line, `unknown field ${name}: did you mean ${meant}? If not, rename it`);
  }
}

/** Throws if a record lacks one of the `required` fields, which are among the `known` ones. */
export function requireFields(
  value: object,
  line: number,
  what: string,
  required: readonly string[],
  known: readonly string[],
): void {
  const missing = required.find((name) => !(name in value));
  if (missing === undefined) return;
  refuseMisspeltFields(value, line, known);
  throw missingField(line, what, missing);
}

export function missingField(line: number, what: string, name: string): HistoryError {
  return malformed(line, `the ${what} has no ${name}: add that field`);
}

/** An object whose named fields are all optional and not validated yet. */
export type Fields<Name extends string> = { readonly [Field in Name]?: unknown };

export function hasFields<Name extends string>(value: unknown): value is Fields<Name> {
  return (
    typeof value === 'object' &&
    value !== null &&
    !Array.isArray(value) &&
    !(value instanceof Map) &&
    !(value instanceof Set)
  );
}

/** Converts a client or function identifier of any type to a string. */
export function nameOf(value: unknown): string {
  return typeof value === 'string' ? value : print(value);
}

/**
 * Converts a key to a string that is unique across types: the number 1 becomes `1`, and the string "1" becomes `"1"`.
 */
export function keyNameOf(key: unknown): string {
  return typeof key === 'string' && !READS_AS_ANOTHER.test(key) ? key : print(key);
}

/**
 * Matches a string key that could be mistaken for a printed number, constant, quoted string or collection. `keyNameOf`
 * quotes such keys.
 */
const READS_AS_ANOTHER = /^-?\d[\d.]*(e[+-]?\d+)?n?$|^(-?Infinity|NaN|null|true|false|undefined)$|^(Set |Map )?[["{]/;

/** Strips the leading colon from an EDN keyword. Returns other values unchanged. */
export function withoutColon(value: unknown): unknown {
  return typeof value === 'string' && value.startsWith(':') ? value.slice(1) : value;
}

/**
 * Makes an EDN form look like its JSON equivalent: strips the colon from field names, and from identifier values such
 * as `type` and `f`.
 */
export function withPlainNames({ line, value }: Form): Form {
  const fields = withNames(value, ['type', 'process', 'f', 'client', 'outcome']);
  return {
    line,
    value:
      hasFields<'input'>(fields) && 'input' in fields
        ? { ...fields, input: withNames(fields.input, ['type']) }
        : fields,
  };
}

function withNames(value: unknown, names: readonly string[]): unknown {
  if (!hasFields(value)) return value;
  const fields = Object.entries(value).map(([keyword, field]): [unknown, unknown] => {
    const name = `${withoutColon(keyword)}`;
    return [name, names.includes(name) ? withoutColon(field) : field];
  });
  return Object.fromEntries(fields);
}
