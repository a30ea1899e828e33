/** Converts a JSON request to protobuf, by the rules of https://protobuf.dev/programming-guides/json/. */
import { isUtf8 } from 'node:buffer';
import { errorMessage } from '../../../../kernel/realms.ts';
import * as wire from '../../../api/wire.ts';
import * as write from '../../../api/write.ts';
import { allocateMessage } from '../allocate-message.ts';
import { RequestError } from './errors.ts';
import type { Field, MessageType } from './schema.ts';

const INTEGER_RANGES = {
  int64: [-(2n ** 63n), 2n ** 63n - 1n],
  uint64: [0n, 2n ** 64n - 1n],
  uint32: [0n, 2n ** 32n - 1n],
  enum: [-(2n ** 31n), 2n ** 31n - 1n],
} as const;
const NUMBER = /^(-?(?:0|[1-9]\d{0,39}))(?:\.(\d{1,40}))?(?:[eE]([+-]?\d{1,2}))?$/;
/** Matches every JSON text with a number that a double may not hold exactly, and some texts without one. */
const MAYBE_INEXACT = /[:,[]\s*-?(?:\d{16}|\d+[.eE])/;
/** An error message shows at most this many characters of an invalid value. */
const SHOWN_CHARACTERS_MAX = 64;

/** A JSON number in its original text form, which preserves its precision. */
class NumberText {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

type JsonObject = Readonly<Record<string, unknown>>;

/**
 * Returns the encoded message, in a buffer of its own with the headroom that `Call.onMessage` requires. Unknown fields
 * are ignored, and `null` stands for a missing field.
 * @throws RequestError
 */
export function fromJson(json: Buffer, type: MessageType): Uint8Array {
  const value = json.length === 0 ? null : parse(json);
  wire.beginWriting();
  if (value !== null) writeMessage(asObject(value, 'a request'), type);
  const encoded = wire.written();
  const message = allocateMessage(encoded.length);
  message.set(encoded);
  return message;
}

function parse(json: Buffer): unknown {
  if (!isUtf8(json)) throw new RequestError('malformed', 'a JSON request must be valid UTF-8');
  const text = json.toString();
  try {
    return MAYBE_INEXACT.test(text) ? JSON.parse(text, keepNumberText) : JSON.parse(text);
  } catch (error) {
    throw new RequestError('malformed', `the request is not valid JSON: ${errorMessage(error)}`);
  }
}

function keepNumberText(_key: string, value: unknown, context?: { readonly source?: string }): unknown {
  return typeof value === 'number' && context?.source !== undefined ? new NumberText(context.source) : value;
}

/** Encodes a message. The protobuf writer works backwards, so fields and list items are written last to first. */
function writeMessage(object: JsonObject, { fields }: MessageType): void {
  let oneof: Field | null = null;
  for (const field of fields.toReversed()) {
    const value = fieldValue(object, field);
    if (value === null) continue;
    if (field.isOneof) {
      if (oneof !== null)
        throw new RequestError('malformed', `only one of "${field.name}" and "${oneof.name}" may be set`);
      oneof = field;
    }
    if (!field.isRepeated) writeField(value, field);
    else if (Array.isArray(value)) writeList(value, field);
    else throw invalid(`"${field.name}"`, 'an array', value);
  }
}

/**
 * Encodes a repeated field. Skips unknown enum names, as etcd does: the only repeated enum is a watch's filters, and a
 * newer client may know more of them.
 */
function writeList(items: readonly unknown[], field: Field): void {
  const { type } = field;
  for (const item of items.toReversed()) {
    if (type.kind !== 'enum' || typeof item !== 'string' || type.names.includes(item)) writeField(item, field);
  }
}

function fieldValue(object: JsonObject, { name, camelName }: Field): unknown {
  const value = object[name] ?? null;
  const camelValue = camelName === name ? null : (object[camelName] ?? null);
  if (value !== null && camelValue !== null)
    throw new RequestError('malformed', `only one of "${name}" and "${camelName}" may be set`);
  return value ?? camelValue;
}

function writeField(value: unknown, { number, name, type }: Field): void {
  const subject = `"${name}"`;
  const before = wire.writtenBytes();
  switch (type.kind) {
    case 'bool':
      if (typeof value !== 'boolean') throw invalid(subject, 'true or false', value);
      return writeVarintField(number, BigInt(value));
    case 'int64':
    case 'uint64':
    case 'uint32':
      return writeVarintField(number, asInteger(value, type.kind, subject));
    case 'enum':
      return writeVarintField(number, asEnum(value, type.names, subject));
    case 'string':
      if (typeof value !== 'string' || !value.isWellFormed()) throw invalid(subject, 'a valid Unicode string', value);
      wire.writeRaw(Buffer.from(value));
      break;
    case 'bytes':
      if (typeof value !== 'string' || !isBase64(value)) throw invalid(subject, 'a base64 string', value);
      wire.writeRaw(Buffer.from(value, 'base64'));
      break;
    case 'message':
      writeMessage(asObject(value, subject), type);
      break;
    default:
      return type satisfies never;
  }
  write.head(number, wire.writtenBytes() - before);
}

function writeVarintField(number: number, value: bigint): void {
  wire.writeBigInt(value, value < 0n);
  wire.writeVarint(number * 8, 0);
}

function asObject(value: unknown, subject: string): JsonObject {
  if (typeof value !== 'object' || value === null || Array.isArray(value) || value instanceof NumberText)
    throw invalid(subject, 'an object', value);
  return value as JsonObject;
}

/** Accepts a number or a string, also with a fraction or an exponent as long as its value is an integer. */
function asInteger(value: unknown, kind: keyof typeof INTEGER_RANGES, subject: string): bigint {
  const [min, max] = INTEGER_RANGES[kind];
  const text = value instanceof NumberText ? value.text : typeof value === 'object' ? '' : String(value);
  const [, whole, fraction = '', exponent = '0'] = NUMBER.exec(text) ?? [];
  if (whole !== undefined) {
    const digits = BigInt(whole + fraction);
    const shift = Number(exponent) - fraction.length;
    const scale = 10n ** BigInt(Math.abs(shift));
    const integer = shift >= 0 ? digits * scale : digits / scale;
    if ((shift >= 0 || digits % scale === 0n) && integer >= min && integer <= max) return integer;
  }
  throw invalid(subject, `an integer from ${min} to ${max}`, value);
}

/**
 * Refuses an unknown name, as etcd did before 3.6. Ignoring it, as etcd 3.6 does, would turn a misspelled
 * `"result": "NOTEQUAL"` into the opposite comparison.
 */
function asEnum(value: unknown, names: readonly string[], subject: string): bigint {
  if (typeof value === 'number' || value instanceof NumberText) return asInteger(value, 'enum', subject);
  const index = typeof value === 'string' ? names.indexOf(value) : -1;
  if (index === -1) throw invalid(subject, `one of ${names.join(', ')}`, value);
  return BigInt(index);
}

/** Accepts the standard or the URL-safe alphabet, with or without padding. Like Go, it ignores line breaks. */
function isBase64(text: string): boolean {
  const joined = text.replace(/[\r\n]/g, '');
  const paddingLength = joined.endsWith('==') ? 2 : joined.endsWith('=') ? 1 : 0;
  const digits = joined.slice(0, joined.length - paddingLength);
  const hasValidLength = paddingLength > 0 ? joined.length % 4 === 0 : joined.length % 4 !== 1;
  return hasValidLength && !(/[^A-Za-z\d+/]/.test(digits) && /[^\w-]/.test(digits));
}

function invalid(subject: string, expected: string, value: unknown): RequestError {
  return new RequestError('malformed', `${subject} must be ${expected} (got ${show(value)})`);
}

function show(value: unknown): string {
  if (Array.isArray(value)) return 'an array';
  if (typeof value === 'object' && value !== null && !(value instanceof NumberText)) return 'an object';
  const text = value instanceof NumberText ? value.text : JSON.stringify(value);
  return text.length > SHOWN_CHARACTERS_MAX ? `${text.slice(0, SHOWN_CHARACTERS_MAX).toWellFormed()}…` : text;
}
