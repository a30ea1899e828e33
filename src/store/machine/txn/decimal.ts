import { fromByteString, toByteString } from '../../api/byte-string.ts';

export function isInt64(number: bigint): boolean {
  return number === BigInt.asIntN(64, number);
}

export function isSafeInteger(number: bigint): boolean {
  return Number.isSafeInteger(Number(number));
}

/** Parses a value as a decimal integer. Returns null if it is not one, or does not fit into a signed 64-bit integer. */
export function decimalIn(value: Uint8Array): bigint | null {
  if (value.length > DIGITS_MAX + 1) return null;
  const text = toByteString(value);
  if (!/^-?\d{1,19}$/.test(text)) return null;
  const number = BigInt(text);
  return isInt64(number) ? number : null;
}

export function toDecimal(number: bigint): Uint8Array {
  return fromByteString(String(number));
}

const DIGITS_MAX = 19;
