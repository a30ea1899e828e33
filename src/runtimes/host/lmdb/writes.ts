/**
 * The format in which writes are passed to the writer thread. They are packed into slices, which are transferred
 * without copying.
 *
 *     slice = (key length: 2 bytes, value length: 4 bytes or all ones for a deletion, key, value)*
 *
 * Each value is followed by space for a checksum, which the thread computes and stores in LMDB with the value.
 */

import { crc32 } from 'node:zlib';
import type { Slab } from '../../../kernel/data/unpooled.ts';
import { MAX_KEY } from '../../../kernel/storage/storage.ts';

export type Write = readonly [string, Uint8Array | null];

const SLICE_BYTES = 256 * 1024; // packing this many bytes of writes blocks the event loop for about a millisecond
const HEAD_BYTES = 6;
export const CHECKSUM_BYTES = 4;
const CRC_POLYNOMIAL = 0xedb88320;
const DELETED = 0xffffffff;

export function* packWrites(writes: Iterable<Write>): Generator<Uint8Array, void, undefined> {
  let slice = Buffer.allocUnsafeSlow(SLICE_BYTES);
  let end = 0;
  for (const [key, value] of writes) {
    const bytes = HEAD_BYTES + key.length + (value === null ? 0 : value.length + CHECKSUM_BYTES);
    if (end + bytes > slice.length) {
      if (end > 0) yield slice.subarray(0, end);
      slice = Buffer.allocUnsafeSlow(Math.max(SLICE_BYTES, bytes));
      end = 0;
    }
    slice.writeUInt16LE(key.length, end);
    slice.writeUInt32LE(value === null ? DELETED : value.length + CHECKSUM_BYTES, end + 2);
    for (let at = 0; at < key.length; at += 1) slice[end + HEAD_BYTES + at] = key.charCodeAt(at);
    if (value !== null) slice.set(value, end + HEAD_BYTES + key.length);
    end += bytes;
  }
  if (end > 0) yield slice.subarray(0, end);
}

/** A write whose value ends with the CRC-32 of the key and value. A null value is a deletion. */
export interface ChecksummedWrite {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

export function unpackWrites(slice: Uint8Array): ChecksummedWrite[] {
  const writes: ChecksummedWrite[] = [];
  const { buffer, byteOffset, length } = slice;
  const numbers = new DataView(buffer, byteOffset, length);
  const part = (from: number, to: number): Uint8Array => new Uint8Array(buffer, byteOffset + from, to - from);
  for (let at = 0; at < length;) {
    const keyAt = at + HEAD_BYTES;
    const valueAt = keyAt + numbers.getUint16(at, true);
    const valueBytes = numbers.getUint32(at + 2, true);
    const isDeleted = valueBytes === DELETED;
    at = isDeleted ? valueAt : valueAt + valueBytes;
    if (!isDeleted) numbers.setUint32(at - CHECKSUM_BYTES, crc32(part(keyAt, at - CHECKSUM_BYTES)), true);
    writes.push({ key: part(keyAt, valueAt), value: isDeleted ? null : part(valueAt, at) });
  }
  return writes;
}

/**
 * Returns whether `value` is the original content of a corrupted row: it matches either the row's checksum or the row's
 * stored value.
 */
export function isOriginalValue(key: string, sealed: Buffer, value: Uint8Array): boolean {
  if (sealed.length !== value.length + CHECKSUM_BYTES) return false;
  const resealed = Buffer.concat([value, sealed.subarray(value.length)]);
  return resealed.equals(sealed) || verifyValue(key, resealed) !== null;
}

/**
 * Returns the key with which a damaged row passes its checksum, if that differs from `key` in one byte, or else null.
 * The result lies between `below` and `above`, and so shares their common prefix.
 */
export function findOriginalKey(key: string, sealed: Buffer, below = '', above: string = MAX_KEY): string | null {
  const end = sealed.length - CHECKSUM_BYTES;
  if (end < 0) return null;
  // Run the CRC backwards over the value. That leaves the CRC of the key, so each candidate is cheap to test.
  let state = ~sealed.readUInt32LE(end);
  for (let at = end - 1; at >= 0; at -= 1) {
    for (let bit = 0; bit < 8; bit += 1) state = state < 0 ? ((state ^ CRC_POLYNOMIAL) << 1) | 1 : state << 1;
    state ^= sealed.readUInt8(at);
  }
  let at = 0;
  while (at < key.length && key[at] === below[at] && key[at] === above[at]) at += 1;
  for (; at < key.length; at += 1) {
    for (let byte = 0; byte <= 0xff; byte += 1) {
      const candidate = key.slice(0, at) + String.fromCharCode(byte) + key.slice(at + 1);
      if (below < candidate && candidate < above && keyChecksum(candidate) === ~state >>> 0) return candidate;
    }
  }
  return null;
}

/** Verifies a stored value's checksum. Returns the value without the checksum, or null on a mismatch. */
export function verifyValue(key: string, sealed: Buffer): Uint8Array | null {
  const end = sealed.length - CHECKSUM_BYTES;
  if (end < 0) return null;
  const value = new Uint8Array(sealed.buffer, sealed.byteOffset, end); // processes must get a plain Uint8Array, not a Buffer
  return hasChecksum(key, value, sealed) ? value : null;
}

/** Like `verifyValue`, but returns a copy, because the next read overwrites `sealed`. */
export function copyVerifiedValue(key: string, sealed: Buffer, copies: Slab): Uint8Array | null {
  const end = sealed.length - CHECKSUM_BYTES;
  if (end < 0) return null;
  const value = copies.allocate(end) ?? new Uint8Array(Buffer.allocUnsafeSlow(end).buffer);
  sealed.copy(value, 0, 0, end);
  return hasChecksum(key, value, sealed) ? value : null;
}

function hasChecksum(key: string, value: Uint8Array, sealed: Buffer): boolean {
  // Special-case an empty value: zlib ignores the initial CRC if the buffer's data pointer is null.
  const checksum = value.length === 0 ? keyChecksum(key) : crc32(value, keyChecksum(key));
  return checksum === sealed.readUInt32LE(value.length);
}

const CRC_TABLE = Int32Array.from({ length: 256 }, (_, byte) => {
  let state = byte;
  for (let bit = 0; bit < 8; bit += 1) state = state & 1 ? (state >>> 1) ^ CRC_POLYNOMIAL : state >>> 1;
  return state;
});

/** Returns the CRC-32 of a byte string. For a short key, this is faster than converting it to bytes for zlib. */
function keyChecksum(key: string): number {
  let state = ~0;
  for (let at = 0; at < key.length; at += 1)
    state = (CRC_TABLE[(state ^ key.charCodeAt(at)) & 0xff] as number) ^ (state >>> 8);
  return ~state >>> 0;
}
