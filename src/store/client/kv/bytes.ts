import { concatBytes } from '../../../kernel/data/concat-bytes.ts';
import { isBytes } from '../../../kernel/realms.ts';
import { describe } from '../../../kernel/text/describe-value.ts';
import { toByteString } from '../../api/byte-string.ts';
import { InvalidArgumentError } from './errors.ts';

/** A key or value. A string is encoded as UTF-8. */
export type Bytes = string | Uint8Array;

const encoder = new TextEncoder();
/** Keeps a leading byte order mark (U+FEFF), because it is part of the key or value. */
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

/**
 * Validates a key or value, and returns its bytes. They are a copy, because the caller may reuse its buffer before the
 * request is sent. `what` names the argument in the error.
 */
export function toBytes(bytes: Bytes, what: string): Uint8Array {
  if (typeof bytes === 'string') {
    if (bytes.isWellFormed()) return shortAscii(bytes) ?? encoder.encode(bytes);
    throw new InvalidArgumentError(
      `${what} must be well-formed Unicode: got a string with a lone surrogate; pass a Uint8Array for binary data`,
    );
  }
  if (isBytes(bytes)) return copyOf(bytes);
  throw new InvalidArgumentError(`${what} must be a string or a Uint8Array: got ${describe(bytes)}`);
}

/** V8 allocates typed arrays up to this size on its own heap. A larger one with its own buffer costs five times as much. */
const HEAP_BYTES_MAX = 64;
/**
 * Maximum length of an ASCII string that is encoded without `TextEncoder`. Up to `HEAP_BYTES_MAX` bytes it gets its own
 * array, and above that a slice of a shared pool, like Node's small `Buffer`s.
 */
const SHORT_BYTES_MAX = 256;
const POOL_BYTES = 8 * 1024;
let pool = new ArrayBuffer(0);
let poolBytesLeft = 0;

function allocateShort(length: number): Uint8Array {
  if (length <= HEAP_BYTES_MAX) return new Uint8Array(length);
  if (length > poolBytesLeft) {
    pool = new ArrayBuffer(POOL_BYTES);
    poolBytesLeft = POOL_BYTES;
  }
  poolBytesLeft -= length;
  return new Uint8Array(pool, poolBytesLeft, length);
}

function copyOf(bytes: Uint8Array): Uint8Array {
  if (bytes.length > HEAP_BYTES_MAX) {
    // `Buffer.from` copies into Node's shared pool, which usually avoids allocating a separate buffer.
    const { buffer, byteOffset, length } = Buffer.from(bytes);
    return new Uint8Array(buffer, byteOffset, length);
  }
  return new Uint8Array(bytes);
}

/**
 * Encodes a short ASCII string. Returns null for any other string.
 * @param spareBytes  number of bytes to allocate after the text
 */
function shortAscii(text: string, spareBytes = 0): Uint8Array | null {
  const { length } = text;
  if (length + spareBytes > SHORT_BYTES_MAX) return null;
  const bytes = allocateShort(length + spareBytes);
  for (let at = 0; at < length; at += 1) {
    const unit = text.charCodeAt(at);
    if (unit >= 0x80) return null;
    bytes[at] = unit;
  }
  return bytes;
}

/** Returns well-formed text as UTF-8, followed by a copy of `rest` from the offset `from`. */
export function joinBytes(text: string, rest: Uint8Array, from: number): Uint8Array {
  const restBytes = rest.length - from;
  const bytes = shortAscii(text, restBytes);
  if (bytes === null) return concatBytes([encoder.encode(text), rest.subarray(from)]);
  // Copy in a loop, because `subarray` would make V8 move a short array off its heap, which is slow.
  for (let at = 0; at < restBytes; at += 1) bytes[text.length + at] = rest[from + at] as number;
  return bytes;
}

/** Like `toBytes`, but also rejects an empty key. */
export function toKey(key: Bytes, what = 'a key'): Uint8Array {
  const bytes = toBytes(key, what);
  if (bytes.length === 0) throw new InvalidArgumentError(`${what} must not be empty`);
  return bytes;
}

export function toText(bytes: Uint8Array): string {
  // Avoid `TextDecoder` for a short array, because V8 would first move the array off its heap, which is slow.
  return bytes.length <= HEAP_BYTES_MAX && isAscii(bytes) ? toByteString(bytes) : decoder.decode(bytes);
}

function isAscii(bytes: Uint8Array): boolean {
  for (let at = 0; at < bytes.length; at += 1) if ((bytes[at] as number) >= 0x80) return false;
  return true;
}

/**
 * Returns the exclusive end of the range of keys with this prefix, or `NO_BOUND` if the prefix is empty or all 0xff.
 */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  for (let last = prefix.length - 1; last >= 0; last -= 1) {
    const byte = prefix[last] ?? 0xff;
    if (byte === 0xff) continue;
    const end = Uint8Array.from(prefix.subarray(0, last + 1)); // `slice` does not copy a Buffer
    end[last] = byte + 1;
    return end;
  }
  return NO_BOUND;
}

/** One zero byte. As a range's end, it means no upper bound; as both key and end, it selects every key. */
export const NO_BOUND: Uint8Array = new Uint8Array(1);

const strictDecoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** Returns JSON fields for bytes: `<name>Base64` always, and `<name>` as text if the bytes are valid UTF-8. */
export function bytesToJson(name: string, bytes: Uint8Array): Record<string, string> {
  const base64 = { [`${name}Base64`]: Buffer.from(bytes).toString('base64') };
  try {
    return { [name]: strictDecoder.decode(bytes), ...base64 };
  } catch {
    return base64;
  }
}
