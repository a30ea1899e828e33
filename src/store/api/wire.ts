import { BYTES_PER_UNIT_MAX, readText, writeText } from '../../kernel/data/text.ts';

/**
 * A low-level reader and writer for the protobuf wire format. Each message is encoded or decoded synchronously, so the
 * cursors are module-level variables and nothing is allocated except the message itself.
 */

/** The bytes are not a valid message, or a value cannot be encoded. */
export class WireError extends Error {
  override readonly name = 'WireError';
  readonly code = 'malformed';
  /** The field that had an invalid value, or null if the bytes are not valid protobuf. */
  readonly field: string | null;

  constructor(message: string, field: string | null = null) {
    super(message);
    this.field = field;
  }
}

/** A `oneof` is empty, or holds only variants that this version does not know. */
export class UnknownVariantError extends WireError {}

export const NO_BYTES: Uint8Array = new Uint8Array(0);

const HIGH_UNIT = 4_294_967_296; // 2^32

/** Converts between a bigint and its 32-bit halves. Bigint arithmetic would allocate at every step. */
const halves = new DataView(new ArrayBuffer(8));

// ---- writing ----

/**
 * Size of the buffer (the "pool") into which successive messages are encoded, from its end towards its start.
 * Allocating a buffer per message would cost more than encoding the message.
 */
const POOL_BYTES = 32 * 1024;
let shared = new Uint8Array(POOL_BYTES);
/**
 * The shared buffer fills from its end: bytes from this offset onwards hold earlier messages, and bytes before it are
 * free.
 */
let used = POOL_BYTES;
/** The buffer for the current message: the shared pool, or a dedicated buffer if the message is too large. */
let pool = shared;
/** Caches `pool.buffer`, because that getter is a slow call into the engine. */
let memory = pool.buffer;
/** The current message occupies `pool[first..last)`, and grows by decreasing `first`. */
let last = POOL_BYTES;
let first = POOL_BYTES;

export function beginWriting(): void {
  if (expectedBytes > POOLED_BYTES_MAX) switchPool(new Uint8Array(expectedBytes + FIELDS_BYTES));
  else if (pool !== shared) switchPool(shared);
  last = pool === shared ? used : pool.length;
  first = last;
}

/** Returns the bytes written since `beginWriting`, as a view that is never overwritten. */
export function written(): Uint8Array {
  if (pool === shared) used = first;
  return new Uint8Array(memory, first, last - first);
}

/** Like `written`, but returns the bytes in a buffer of their own. The next message reuses their space in the pool. */
export function copyWritten(): Uint8Array {
  if (pool === shared) used = last;
  return pool.slice(first, last);
}

/**
 * Returns the number of bytes written so far. Messages are written backwards: the last field first, and each value
 * before its tag. So the length of a nested message is known when its prefix is written, and no sizing pass is needed.
 */
export function writtenBytes(): number {
  return last - first;
}

/** Writes a field's tag followed by an unsigned 32-bit varint, which is either a length or the field's value. */
export function writeHead(tag: number, value: number): void {
  if (tag >= 0x80 || first < HEAD_BYTES_MAX) {
    writeVarint(value, 0);
    writeVarint(tag, 0);
    return;
  }
  first -= value < 0x80 ? 2 : value < 0x4000 ? 3 : value < 0x20_0000 ? 4 : value < 0x1000_0000 ? 5 : HEAD_BYTES_MAX;
  pool[first] = tag;
  let at = first + 1;
  for (let rest = value; ; rest >>>= 7) {
    pool[at] = rest < 0x80 ? rest : rest | 0x80;
    if (rest < 0x80) return;
    at += 1;
  }
}

const HEAD_BYTES_MAX = 6;

/** Writes a 64-bit varint, given as two unsigned 32-bit halves. */
export function writeVarint(low: number, high: number): void {
  const bits = high === 0 ? 32 - Math.clz32(low | 1) : 64 - Math.clz32(high);
  const size = (bits * 9 + 64) >>> 6; // ceil(bits / 7)
  reserve(size);
  first -= size;
  let at = first;
  for (; low > 0x7f || high !== 0; at += 1) {
    pool[at] = low | 0x80;
    low = ((low >>> 7) | (high << 25)) >>> 0;
    high >>>= 7;
  }
  pool[at] = low;
}

export function writeInteger(value: number): void {
  if ((value & 0x7f) !== value || first === 0) return writeLongInteger(value);
  first -= 1;
  pool[first] = value;
}

function writeLongInteger(value: number): void {
  if (!Number.isSafeInteger(value))
    throw new WireError(`cannot write ${value}: it must be a safe integer (magnitude below 2^53)`);
  writeVarint(value >>> 0, Math.floor(value / HIGH_UNIT) >>> 0);
}

export function writeBigInt(value: bigint, isSigned: boolean): void {
  if (value === 0n) return writeInteger(0);
  if ((isSigned ? BigInt.asIntN(64, value) : BigInt.asUintN(64, value)) !== value) {
    throw new WireError(
      `cannot write ${value}: it must fit in ${isSigned ? 'a signed' : 'an unsigned'} 64-bit integer`,
    );
  }
  halves.setBigUint64(0, value);
  writeVarint(halves.getUint32(4), halves.getUint32(0));
}

/** Writes bytes without a length prefix. */
export function writeRaw(bytes: Uint8Array): void {
  const { length } = bytes;
  reserve(length);
  first -= length;
  if (length < LOOP_COPY_MAX) for (let at = 0; at < length; at += 1) pool[first + at] = bytes[at] as number;
  else pool.set(bytes, first);
}

/** Writes the characters of `string` from index `from` onwards, each as one byte. */
export function writeByteString(string: string, from: number): void {
  const length = string.length - from;
  reserve(length);
  first -= length;
  for (let at = 0; at < length; at += 1) pool[first + at] = string.charCodeAt(from + at);
}

const NOT_ASCII = /\P{ASCII}/u;

export function writeString(text: string): void {
  if (!NOT_ASCII.test(text)) return writeByteString(text, 0);
  const bytes = new Uint8Array(text.length * BYTES_PER_UNIT_MAX);
  writeRaw(bytes.subarray(0, writeText(text, bytes, 0)));
}

/** Below this length, a plain loop copies faster than `TypedArray.set`. */
const LOOP_COPY_MAX = 24;

/** Free space left in front of a large value in a new pool, so that writing its tag does not move the value again. */
const HEADROOM_BYTES = 1024;
/** A message that is expected to be larger than this gets a buffer of its own, and so can be kept without a copy. */
const POOLED_BYTES_MAX = 2 * 1024;
/** Space for tags, lengths and numbers, beyond the expected size. */
const FIELDS_BYTES = 128;

/** Makes space for `count` more bytes in front of the current message, moving it to a new pool if needed. */
function reserve(count: number): void {
  if (!(count <= first)) moveToNewPool(count);
}

/** Size of the message being written, if its writer knows it. Otherwise 0. */
let expectedBytes = 0;

/** Encodes a large message of at most about `bytes` into one buffer, instead of doubling the buffer as it fills. */
export function withExpectedSize(bytes: number, encode: () => Uint8Array): Uint8Array {
  expectedBytes = bytes;
  try {
    return encode();
  } finally {
    expectedBytes = 0;
  }
}

function moveToNewPool(count: number): void {
  // A value without a length would make the offsets NaN, and every later message of the process would be empty.
  if (!Number.isInteger(count)) throw new WireError('cannot write a value that is neither a string nor bytes');
  const before = pool.subarray(first, last);
  const bytes = 2 * before.length + count + HEADROOM_BYTES;
  switchPool(new Uint8Array(Math.max(POOL_BYTES, bytes)));
  if (bytes <= POOL_BYTES) shared = pool;
  last = pool.length;
  first = last - before.length;
  pool.set(before, first);
}

function switchPool(next: typeof shared): void {
  pool = next;
  memory = next.buffer;
}

// ---- reading ----

/**
 * Maximum nesting depth, so that hostile input cannot overflow the stack. It allows every valid transaction, which
 * needs two messages per level.
 */
export const NESTING_MAX = 300;

let bytes: Uint8Array = NO_BYTES;
let buffer = bytes.buffer;
let bufferOffset = 0;
let at = 0;
let end = 0;
let depth = 0;
/** The last varint read, as two unsigned 32-bit halves. */
let low = 0;
let high = 0;

export function beginReading(from: Uint8Array, offset = 0): void {
  bytes = from;
  buffer = from.buffer;
  bufferOffset = from.byteOffset;
  at = offset;
  end = from.length;
  depth = 0;
}

export function hasMore(): boolean {
  return at < end;
}

export function leftBytes(): number {
  return end - at;
}

/** Returns the next field's tag, `(number << 3) | wireType`, or 0 at the end of the message. */
export function readTag(): number {
  if (at >= end) return 0;
  const only = bytes[at] as number;
  if (only >= 0x80 || only < 8) return readLongTag();
  at += 1;
  return only;
}

// Rare cases have their own functions, so that the common paths stay small enough to be inlined.

function readLongTag(): number {
  readVarint();
  if (high !== 0 || low < 8) throw unreadable(`invalid field tag ${low}`);
  return low;
}

export function readBool(): boolean {
  readVarint();
  return low !== 0 || high !== 0;
}

/**
 * Reads a signed 64-bit integer as a number, clamped to ±(2^53 - 1). No real revision, count or limit is that large.
 */
export function readInteger(): number {
  readVarint();
  if (high === 0) return low;
  const value = (high | 0) * HIGH_UNIT + low;
  return Math.max(-Number.MAX_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, value));
}

export function readBigInt(isSigned: boolean): bigint {
  readVarint();
  if (low === 0 && high === 0) return 0n; // 0 (no lease) is the usual value, and needs no allocation
  halves.setUint32(0, high);
  halves.setUint32(4, low);
  return isSigned ? halves.getBigInt64(0) : halves.getBigUint64(0);
}

/** Returns a view of the input, not a copy. */
export function readBytes(length: number = readLength()): Uint8Array {
  if (length === 0) return NO_BYTES;
  at += length;
  return new Uint8Array(buffer, bufferOffset + at - length, length);
}

export function readString(length: number = readLength()): string {
  const text = readText(bytes, at, at + length);
  if (text === null) throw unreadable('a string is not valid UTF-8');
  at += length;
  return text;
}

/** Starts reading a nested message. Returns the end of the outer message, to pass to `leave`. */
export function enter(): number {
  const length = readLength();
  descend();
  const outer = end;
  end = at + length;
  return outer;
}

export function leave(outer: number): void {
  end = outer;
  depth -= 1;
}

/** Skips the value of an unknown field. */
export function skip(tag: number): void {
  const type = tag & 7;
  if (type === 0) readVarint();
  else if (type === 1) advance(8);
  else if (type === 2) advance(readLength());
  else if (type === 3) skipGroup(tag);
  else if (type === 5) advance(4);
  else throw unreadable(`field ${tag >>> 3} has the invalid wire type ${type}`);
}

function skipGroup(start: number): void {
  descend();
  for (let tag = readTag(); tag !== start + 1; tag = readTag()) skip(tag);
  depth -= 1;
}

function descend(): void {
  depth += 1;
  if (depth > NESTING_MAX) throw unreadable(`messages are nested deeper than ${NESTING_MAX}`);
}

function advance(count: number): void {
  if (count > end - at) throw unreadable('the message ends inside a field');
  at += count;
}

function readLength(): number {
  readVarint();
  if (high !== 0 || low > end - at) throw tooLong();
  return low;
}

function tooLong(): WireError {
  return unreadable(`a field claims ${high * HIGH_UNIT + low} bytes, but only ${end - at} are left`);
}

function readVarint(): void {
  const first = at < end ? (bytes[at] as number) : 0x80;
  const second = first < 0x80 ? 0 : at + 1 < end ? (bytes[at + 1] as number) : 0x80;
  if (second >= 0x80) return readLongVarint();
  at += first < 0x80 ? 1 : 2;
  low = (first & 0x7f) | (second << 7);
  high = 0;
}

function readLongVarint(): void {
  low = 0;
  high = 0;
  for (let shift = 0; shift < 70; shift += 7) {
    if (at >= end) throw unreadable('the message ends inside a number');
    const byte = bytes[at] as number;
    at += 1;
    if (shift < 28) low |= (byte & 0x7f) << shift;
    else if (shift === 28) {
      low |= (byte & 0x0f) << 28;
      high = (byte & 0x70) >>> 4;
    } else if (shift < 63) high |= (byte & 0x7f) << (shift - 32);
    else high |= (byte & 1) << 31;
    if (byte < 0x80) {
      low >>>= 0;
      high >>>= 0;
      return;
    }
  }
  throw unreadable('a number is longer than ten bytes');
}

function unreadable(reason: string): WireError {
  return new WireError(`cannot read the message at byte ${at} of ${bytes.length}: ${reason}`);
}
