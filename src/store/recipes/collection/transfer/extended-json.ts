/**
 * Converts MongoDB's Extended JSON, relaxed or canonical, to the JSON that a program would store. The type wrappers are
 * those of the conversion table in github.com/mongodb/specifications, source/extended-json/extended-json.md.
 */
import { isFields } from '../json-parts.ts';
import { EntryLineError, parseTimeWithZone } from './entry-line.ts';
import { endOfString, endOfValue } from './json-text.ts';

const INTEGER = /^-?(0|[1-9]\d*)$/;
const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i;
const NOT_FINITE = /^(-?Infinity|NaN)$/;
const UUID_SUBTYPE = 4;
const UUID_BYTES = 16;
const SHOWN_LENGTH_MAX = 60;

interface Wrapper {
  readonly expected: string;
  /** Returns JSON text, or null if `content` is not as expected. */
  convert(content: unknown): string | null;
}

const STRING_WRAPPER: Wrapper = {
  expected: 'a string',
  convert: (content) => (typeof content === 'string' ? JSON.stringify(content) : null),
};

const INTEGER_WRAPPER: Wrapper = {
  expected: 'an integer in a string',
  convert: (content) => (matches(content, INTEGER) ? content : null),
};

/**
 * The type wrappers that are converted. Others, such as `$timestamp`, have no common JSON form, and are left unchanged.
 */
const WRAPPERS: ReadonlyMap<string, Wrapper> = new Map([
  ['$oid', STRING_WRAPPER],
  ['$uuid', STRING_WRAPPER],
  ['$symbol', STRING_WRAPPER],
  ['$numberDecimal', STRING_WRAPPER],
  ['$numberInt', INTEGER_WRAPPER],
  ['$numberLong', INTEGER_WRAPPER],
  ['$numberDouble', { expected: 'a number in a string', convert: convertDouble }],
  ['$date', { expected: 'an ISO 8601 time with a zone, or milliseconds that a Date can hold', convert: convertDate }],
  ['$binary', { expected: 'an object with "base64" and "subType"', convert: convertBinary }],
]);

/**
 * Replaces the type wrappers inside `document`, and keeps all other text.
 * @param document  a valid JSON object without white space between its tokens
 * @throws EntryLineError
 */
export function withoutTypeWrappers(document: string): string {
  let converted = '';
  let copiedTo = 0;
  let at = 0;
  for (let quote = document.indexOf('"'); quote !== -1; quote = document.indexOf('"', at)) {
    at = endOfString(document, quote);
    const brace = quote - 1;
    if (brace === 0 || document[brace] !== '{') continue;
    const name = document.slice(quote + 1, at - 1);
    const wrapper = WRAPPERS.get(name);
    if (wrapper === undefined) continue;
    const end = endOfValue(document, at + 1);
    if (document[end] !== '}') continue; // an object with further fields is no wrapper
    converted += document.slice(copiedTo, brace) + unwrap(name, wrapper, document.slice(at + 1, end));
    copiedTo = end + 1;
    at = copiedTo;
  }
  return converted + document.slice(copiedTo);
}

function unwrap(name: string, { expected, convert }: Wrapper, content: string): string {
  const text = convert(JSON.parse(content));
  if (text !== null) return text;
  throw new EntryLineError(`"${name}" must be ${expected}: got ${content.slice(0, SHOWN_LENGTH_MAX)}`);
}

function convertDouble(content: unknown): string | null {
  if (matches(content, NUMBER)) return content;
  return matches(content, NOT_FINITE) ? JSON.stringify(content) : null;
}

/** Every date gets milliseconds and the zone Z, so that an index sorts it among the dates that a program writes. */
function convertDate(content: unknown): string | null {
  const date = new Date(millisecondsOf(content));
  return Number.isNaN(date.getTime()) ? null : JSON.stringify(date);
}

function millisecondsOf(content: unknown): number {
  if (typeof content === 'number') return content;
  if (typeof content === 'string') return parseTimeWithZone(content);
  if (!isFields(content)) return Number.NaN;
  const { $numberLong } = content;
  return matches($numberLong, INTEGER) ? Number($numberLong) : Number.NaN;
}

function convertBinary(content: unknown): string | null {
  if (!isFields(content)) return null;
  const { base64, subType } = content;
  if (typeof base64 !== 'string' || typeof subType !== 'string') return null;
  const bytes = Buffer.from(base64, 'base64');
  if (Number.parseInt(subType, 16) !== UUID_SUBTYPE || bytes.length !== UUID_BYTES) return JSON.stringify(base64);
  return JSON.stringify(bytes.toString('hex').replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'));
}

function matches(content: unknown, pattern: RegExp): content is string {
  return typeof content === 'string' && pattern.test(content);
}
