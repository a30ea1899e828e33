/**
 * Version 1 of the encoding of indexed values. The UTF-8 bytes sort as the values do, and no encoded value starts with
 * another, so concatenated values sort as tuples. Each is a letter for the type, a body, and a zero byte:
 *
 *   a  nothing: the field is absent or null
 *   b  0 or 1
 *   n  the IEEE 754 bits in hexadecimal, with the sign bit set if the number is positive, and else all bits inverted
 *   s  the string, with the bytes 0 and 1 written as 1 1 and 1 2
 */
export type IndexValue = string | number | boolean;

/** Keeps a cursor short enough for a URL. */
const STRING_BYTES_MAX = 2_048;
const SIGN_BIT = 1n << 63n;
const float = new DataView(new ArrayBuffer(8));

export const INDEXABLE: string = `a number, a boolean or a well-formed string of at most ${STRING_BYTES_MAX} bytes`;

export function isIndexable(value: unknown): value is IndexValue {
  if (typeof value === 'string') return value.isWellFormed() && Buffer.byteLength(value) <= STRING_BYTES_MAX;
  return typeof value === 'boolean' || (typeof value === 'number' && !Number.isNaN(value));
}

export function encodeValue(value: IndexValue | null): string {
  if (value === null) return 'a\0';
  if (typeof value === 'string') return `${encodePrefix(value)}\0`;
  if (typeof value === 'boolean') return `b${Number(value)}\0`;
  float.setFloat64(0, value);
  const bits = float.getBigUint64(0);
  const sortable = value < 0 ? BigInt.asUintN(64, ~bits) : bits | SIGN_BIT;
  return `n${sortable.toString(16).padStart(16, '0')}\0`;
}

/** Returns what the encodings of all strings with this prefix start with. */
export function encodePrefix(prefix: string): string {
  return `s${prefix.replaceAll('\x01', '\x01\x02').replaceAll('\0', '\x01\x01')}`;
}

/** Returns a value as JSON has it: a `Date` becomes a string. */
export function asStored(value: unknown): unknown {
  const { toJSON } = Object(value);
  return typeof toJSON === 'function' ? toJSON.call(value) : value;
}
