/**
 * Converts a key to a byte string, which has one character below U+0100 for each byte, like the keys of a `Storage`.
 * JavaScript engines compare and hash strings several times faster than byte arrays, and `<` on byte strings is byte
 * order.
 */
export function toByteString(bytes: Uint8Array): string {
  const { length } = bytes;
  if (length < CODES.length) {
    const codes = CODES[length] ?? addCodes(length);
    for (let at = 0; at < length; at += 1) codes[at] = bytes[at] as number;
    return Reflect.apply(String.fromCharCode, null, codes);
  }
  let string = '';
  for (let from = 0; from < length; from += CHUNK_BYTES) {
    string += Reflect.apply(String.fromCharCode, null, bytes.subarray(from, from + CHUNK_BYTES));
  }
  return string;
}

/**
 * Returns the first `count` characters of the byte string `start`, followed by `rest`. With `slice` and `+`, V8 would keep
 * the result as a tree of its parts, which is several times as large and slow to compare.
 */
export function joinByteString(start: string, count: number, rest: Uint8Array): string {
  const length = count + rest.length;
  if (length >= CODES.length) return start.slice(0, count) + toByteString(rest);
  const codes = CODES[length] ?? addCodes(length);
  for (let at = 0; at < count; at += 1) codes[at] = start.charCodeAt(at);
  for (let at = count; at < length; at += 1) codes[at] = rest[at - count] as number;
  return Reflect.apply(String.fromCharCode, null, codes);
}

export function fromByteString(string: string): Uint8Array {
  const bytes = new Uint8Array(string.length);
  for (let at = 0; at < string.length; at += 1) bytes[at] = string.charCodeAt(at);
  return bytes;
}

/** Returns a negative number, zero or a positive one as `a` sorts before, equals or sorts after `b`. */
export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shorter = Math.min(a.length, b.length);
  for (let at = 0; at < shorter; at += 1) {
    const difference = (a[at] as number) - (b[at] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/**
 * One reusable array for each short length. Engines spread a plain array into arguments much faster than a
 * `Uint8Array`.
 */
const CODES = Array.from<number[] | undefined>({ length: 257 });

function addCodes(length: number): number[] {
  const codes = [...new Uint8Array(length)];
  CODES[length] = codes;
  return codes;
}

/** Bytes converted per call of `String.fromCharCode`, safely below the argument limit of any engine. */
const CHUNK_BYTES = 4096;
