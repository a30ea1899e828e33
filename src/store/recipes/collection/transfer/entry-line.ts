/**
 * One entry of a collection as a line of JSON Lines: `{"key":"u1","value":{"name":"Ada"},"expiresAt":"2030-…"}`.
 *
 * A value travels as its JSON text, in both directions. Parsing and serializing it would round large integers, and move
 * fields whose names are integers to the front.
 */
import { isUtf8 } from 'node:buffer';
import { errorMessage } from '../../../../kernel/realms.ts';
import { describe } from '../../../../kernel/text/describe-value.ts';
import { type Bytes, toText } from '../../../client/kv/bytes.ts';
import { isFields } from '../json-parts.ts';
import {
  endOfString,
  endOfValue,
  escapeLineSeparators,
  unescapeLineSeparators,
  withoutWhiteSpace,
} from './json-text.ts';

export interface EntryLine {
  /** The entry's key, without the collection's prefix. */
  readonly key: Bytes;
  /** The value as JSON text without line breaks. */
  readonly text: string;
  /** Wall-clock time at which the entry expires, or null if it has no TTL. */
  readonly expiresAtMs: number | null;
}

export interface ParsedEntryLine extends EntryLine {
  /** `text`, parsed. */
  readonly json: unknown;
}

/** A line cannot be parsed as an entry. The caller adds the line number. */
export class EntryLineError extends Error {
  override readonly name = 'EntryLineError';
}

/** A line is an object whose fields are not those of an entry, so it may be a plain document. */
export class EntryFieldsError extends EntryLineError {}

const LISTED_FIELDS_MAX = 5;
const EXAMPLE = '{"key":"u1","value":{"name":"Ada"}}';
/**
 * Allowed fields of a line. `revision` is accepted but ignored, because files written from `collection.list()` contain
 * it.
 */
const FIELDS: readonly string[] = ['key', 'keyBase64', 'value', 'expiresAt', 'revision'];
const TIME_WITH_ZONE = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:?\d\d)$/i;

export function formatEntryLine({ key, text, expiresAtMs }: EntryLine): string {
  const expiry = expiresAtMs === null ? '' : `,"expiresAt":"${new Date(expiresAtMs).toISOString()}"`;
  return escapeLineSeparators(`{${keyField(key)},"value":${text}${expiry}}\n`);
}

function keyField(key: Bytes): string {
  if (typeof key === 'string') return `"key":${JSON.stringify(key)}`;
  return isUtf8(key) ? keyField(toText(key)) : `"keyBase64":"${Buffer.from(key).toString('base64')}"`;
}

/** Returns a stored value as JSON text without line breaks, or null if it is not JSON. */
export function toLineText(value: Uint8Array): string | null {
  if (!isUtf8(value)) return null;
  const text = toText(value).replace(/^\ufeff/, '');
  try {
    JSON.parse(text);
  } catch {
    return null;
  }
  // In valid JSON, a line break can only be white space between two tokens.
  return text.replace(/[\r\n][\r\n\t ]*/g, '').trim();
}

/** Whether two JSON texts differ at most in the white space between their tokens, and in how they write line separators. */
export function isSameJson(a: string, b: string): boolean {
  const normalized = (json: string): string => unescapeLineSeparators(withoutWhiteSpace(json));
  return a === b || normalized(a) === normalized(b);
}

/** @throws EntryLineError */
export function parseEntryLine(line: string): ParsedEntryLine {
  const fields = parseJson(line);
  if (!isFields(fields))
    throw new EntryLineError(`an entry must be an object such as ${EXAMPLE}: got ${describe(fields)}`);
  const sources = fieldSources(line);
  const text = sources.get('value');
  if (text === undefined || !(sources.has('key') || sources.has('keyBase64'))) {
    const got = listFields([...sources.keys()]);
    throw new EntryFieldsError(`an entry must have "key" and "value", as in ${EXAMPLE}: got ${got}`);
  }
  const unknown = [...sources.keys()].find((name) => !FIELDS.includes(name));
  if (unknown !== undefined)
    throw new EntryFieldsError(`unknown field "${unknown}": an entry has "key", "value" and, for a TTL, "expiresAt"`);
  const { key, keyBase64, value, expiresAt = null } = fields;
  if (key !== undefined && keyBase64 !== undefined)
    throw new EntryLineError('an entry must have either "key" or "keyBase64": got both');
  return {
    key: key === undefined ? parseBase64Key(keyBase64) : parseKey('key', sources.get('key') ?? ''),
    text: unescapeLineSeparators(text),
    json: value,
    expiresAtMs: expiresAt === null ? null : parseTime(expiresAt),
  };
}

export function listFields(names: readonly string[]): string {
  const quoted = names.slice(0, LISTED_FIELDS_MAX).map((name) => JSON.stringify(name));
  return quoted.join(', ') || '{}';
}

export function parseJson(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch (cause) {
    // Remove V8's line and column, which refer to the parsed text and not to the file.
    const reason = errorMessage(cause).replace(/ \(line \d+ column \d+\)$/, '');
    throw new EntryLineError(`not valid JSON: ${reason}`, { cause });
  }
}

/** @param source  the JSON text of the field */
export function parseKey(field: string, source: string): string {
  const key: unknown = JSON.parse(source);
  // A collection also converts a numeric id to a string.
  if (typeof key === 'number' && /^-?\d+$/.test(source)) return source;
  if (typeof key !== 'string')
    throw new EntryLineError(`"${field}" must be a string or an integer: got ${describe(key)}`);
  if (key.isWellFormed()) return key;
  throw new EntryLineError(`"${field}" must be well-formed Unicode: got ${JSON.stringify(key)}`);
}

function parseBase64Key(encoded: unknown): Uint8Array {
  const key = Buffer.from(String(encoded), 'base64');
  if (key.toString('base64') === encoded) return key;
  throw new EntryLineError(`"keyBase64" must be base64 with padding: got ${describe(encoded)}`);
}

/** Returns milliseconds since 1970, or NaN. */
export function parseTimeWithZone(time: unknown): number {
  if (typeof time !== 'string' || !TIME_WITH_ZONE.test(time)) return Number.NaN;
  // Validate the day and insert a `T`: `Date.parse` accepts February 30 as a day in March, and reads the year 0001 as
  // 2001 if a space precedes the time.
  const [day = ''] = time.split(/[T ]/i);
  const isRealDay = new Date(day).getUTCDate() === Number(day.slice(-2));
  return isRealDay ? Date.parse(time.replace(' ', 'T')) : Number.NaN;
}

function parseTime(time: unknown): number {
  const ms = parseTimeWithZone(time);
  if (!Number.isNaN(ms)) return ms;
  throw new EntryLineError(
    `"expiresAt" must be an ISO 8601 time with a zone, such as "2030-01-31T12:00:00Z": got ${describe(time)}`,
  );
}

/** Returns the text of each field of `object`, which must be a valid JSON object. */
export function fieldSources(object: string): Map<string, string> {
  const sources = new Map<string, string>();
  let start = object.indexOf('"');
  while (start !== -1) {
    const nameEnd = endOfString(object, start);
    const name: string = JSON.parse(object.slice(start, nameEnd));
    if (sources.has(name)) throw new EntryLineError(`an entry must have each field once: got "${name}" twice`);
    const valueStart = object.indexOf(':', nameEnd) + 1;
    const valueEnd = endOfValue(object, valueStart);
    sources.set(name, object.slice(valueStart, valueEnd).trim());
    start = object.indexOf('"', valueEnd);
  }
  return sources;
}
