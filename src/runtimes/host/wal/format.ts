/**
 * The on-disk format of the write-ahead log.
 *
 *     segment  = header, zeros up to 4,096, batch*, zeros or stale data
 *     batch    = head (kind, sequence, length, number of records, checksum), record*      one write to the disk
 *     record   = CRC-32, (length, kind, ordinal, process, bytes)
 *
 * Besides records, the format contains the evidence that recovery.ts needs to distinguish a torn write from lost data:
 *
 * - A *mark* is a head without records, written after each batch to show that the batch was complete. It has the next
 *   batch's sequence number, and that batch overwrites it. If a mark had its own position and number, losing it in a
 *   power failure would look like corruption.
 * - A *seal* ends a full segment, and is durable before any batch goes into the next one. It reveals a missing last
 *   segment.
 * - *Ordinals* number each process's records since its last checkpoint. They reveal a missing first segment.
 * - A random *salt* per segment seeds the checksum of each head, so that stale data, or a copy of a log stored as a
 *   client's value, is never mistaken for a head. An old segment file can therefore be reused with a new salt, without
 *   zeroing it.
 *
 * The remains of a torn write need no clearing either. The only valid head in them is their own, which the next write
 * replaces.
 */
import { crc32 } from 'node:zlib';

export const SEGMENT_HEADER_BYTES = 4096; // a separate page that is never rewritten, so it cannot be torn
export const BATCH_HEAD_BYTES = 28;
export const RECORD_HEAD_BYTES = 8;
/**
 * Number of zeros written after each batch, so that the old content of a reused file is not mistaken for a torn batch.
 */
export const TRAILER_BYTES = 64;

const SEGMENT_MAGIC = 0x4c415754; // 'TWAL', little-endian
const BATCH_MAGIC = 0xc07e41eb;
const FORMAT_VERSION = 2;
const HEADER_CONTENT_BYTES = 32;
const RECORD_FIXED_BYTES = 6; // kind, length of the process's name, ordinal

export type BatchKind = 'records' | 'mark' | 'seal';
const BATCH_KINDS: readonly BatchKind[] = ['records', 'mark', 'seal'];

export interface SegmentHeader {
  readonly number: number;
  /** Preallocated length of the file. */
  readonly bytes: number;
  readonly salt: number;
  /** CRC-32 of the cluster and node names. */
  readonly owner: number;
}

export interface BatchHead {
  readonly kind: BatchKind;
  readonly sequence: number;
  /** Total length of the batch's records. */
  readonly bytes: number;
  readonly records: number;
}

export interface WalRecord {
  readonly kind: 'persist' | 'checkpoint';
  readonly process: string;
  /**
   * The record's number among its process's records since the last checkpoint. A checkpoint has 0. The first record
   * after a checkpoint, or a process's first record ever, has 1.
   */
  readonly ordinal: number;
  readonly bytes: Uint8Array;
}

/** A record to be appended. Its bytes are in several parts, so that they are copied only once, into the batch. */
export interface NewRecord extends Omit<WalRecord, 'bytes'> {
  readonly parts: readonly Uint8Array[];
}

export function encodeSegmentHeader(header: SegmentHeader): Buffer {
  const page = Buffer.alloc(SEGMENT_HEADER_BYTES);
  page.writeUInt32LE(SEGMENT_MAGIC, 0);
  page.writeUInt32LE(FORMAT_VERSION, 4);
  page.writeUInt32LE(header.number, 8);
  page.writeUIntLE(header.bytes, 12, 6);
  page.writeUInt32LE(header.salt, 20);
  page.writeUInt32LE(header.owner, 24);
  page.writeUInt32LE(crc32(page.subarray(0, HEADER_CONTENT_BYTES)), HEADER_CONTENT_BYTES);
  return page;
}

/** Returns the header, or a description of why it is invalid. */
export function decodeSegmentHeader(page: Buffer): SegmentHeader | string {
  if (page.length < SEGMENT_HEADER_BYTES) return `the file has ${page.length} bytes, too few for a segment's header`;
  if (page.readUInt32LE(0) !== SEGMENT_MAGIC) return `the segment's magic number is ${hex(page.readUInt32LE(0))}`;
  const expected = page.readUInt32LE(HEADER_CONTENT_BYTES);
  const found = crc32(page.subarray(0, HEADER_CONTENT_BYTES));
  if (found !== expected) return `the segment header's checksum is ${hex(found)}, expected ${hex(expected)}`;
  const version = page.readUInt32LE(4);
  if (version !== FORMAT_VERSION)
    return `the log has format ${version}, but this version reads format ${FORMAT_VERSION}`;
  return {
    number: page.readUInt32LE(8),
    bytes: page.readUIntLE(12, 6),
    salt: page.readUInt32LE(20),
    owner: page.readUInt32LE(24),
  };
}

export function encodeBatchHead(target: Buffer, head: BatchHead, salt: number): void {
  target.writeUInt32LE(BATCH_MAGIC, 0);
  target.writeUInt32LE(BATCH_KINDS.indexOf(head.kind), 4);
  target.writeUIntLE(head.sequence, 8, 6);
  target.writeUInt16LE(0, 14);
  target.writeUInt32LE(head.bytes, 16);
  target.writeUInt32LE(head.records, 20);
  target.writeUInt32LE(crc32(target.subarray(0, BATCH_HEAD_BYTES - 4), salt), BATCH_HEAD_BYTES - 4);
}

/** Returns the batch head at offset `at`, or a description of why it is invalid. */
export function decodeBatchHead(segment: Buffer, at: number, salt: number): BatchHead | string {
  if (at + BATCH_HEAD_BYTES > segment.length) return 'the segment ends where a batch should begin';
  const expected = segment.readUInt32LE(at + BATCH_HEAD_BYTES - 4);
  const found = crc32(segment.subarray(at, at + BATCH_HEAD_BYTES - 4), salt);
  if (segment.readUInt32LE(at) !== BATCH_MAGIC) return `no batch begins here: found ${hex(segment.readUInt32LE(at))}`;
  if (found !== expected) return `the batch head's checksum is ${hex(found)}, expected ${hex(expected)}`;
  const kind = BATCH_KINDS[segment.readUInt32LE(at + 4)];
  if (kind === undefined) return `the batch is of unknown kind ${segment.readUInt32LE(at + 4)}`;
  const sequence = segment.readUIntLE(at + 8, 6);
  return { kind, sequence, bytes: segment.readUInt32LE(at + 16), records: segment.readUInt32LE(at + 20) };
}

/** Returns the offset of the next occurrence of the batch magic number, or -1. */
export function nextBatchMagic(segment: Buffer, from: number): number {
  const magic = Buffer.alloc(4);
  magic.writeUInt32LE(BATCH_MAGIC);
  return segment.indexOf(magic, from);
}

export function recordBytes({ process, parts }: NewRecord): number {
  return RECORD_HEAD_BYTES + RECORD_FIXED_BYTES + Buffer.byteLength(process) + lengthOf(parts);
}

export function lengthOf(parts: readonly Uint8Array[]): number {
  let length = 0;
  for (const part of parts) length += part.length;
  return length;
}

/** Writes a record and returns its end offset. */
export function encodeRecord(target: Buffer, at: number, record: NewRecord): number {
  const content = at + RECORD_HEAD_BYTES;
  const name = target.write(record.process, content + RECORD_FIXED_BYTES);
  target[content] = record.kind === 'checkpoint' ? 1 : 0;
  target[content + 1] = name;
  target.writeUInt32LE(record.ordinal, content + 2);
  let end = content + RECORD_FIXED_BYTES + name;
  for (const part of record.parts) {
    target.set(part, end);
    end += part.length;
  }
  target.writeUInt32LE(end - content, at + 4);
  target.writeUInt32LE(crc32(target.subarray(at + 4, end)), at);
  return end;
}

/** Returns the record at offset `at` and its end offset, or a description of why it is invalid. */
export function decodeRecord(segment: Buffer, at: number, limit: number): { record: WalRecord; end: number } | string {
  const content = at + RECORD_HEAD_BYTES;
  if (content + RECORD_FIXED_BYTES > limit) return 'the batch ends within a record';
  const end = content + segment.readUInt32LE(at + 4);
  if (end > limit) return `the record is ${end - content} bytes long, its batch has only ${limit - content} left`;
  const expected = segment.readUInt32LE(at);
  const found = crc32(segment.subarray(at + 4, end));
  if (found !== expected) return `the record's checksum is ${hex(found)}, expected ${hex(expected)}`;
  const nameAt = content + RECORD_FIXED_BYTES;
  const bytesAt = nameAt + (segment[content + 1] ?? 0);
  const record: WalRecord = {
    kind: segment[content] === 1 ? 'checkpoint' : 'persist',
    process: segment.toString('utf8', nameAt, bytesAt),
    ordinal: segment.readUInt32LE(content + 2),
    bytes: new Uint8Array(segment.buffer, segment.byteOffset + bytesAt, end - bytesAt),
  };
  return { record, end };
}

/** Joins records into the body of a checkpoint, prefixing each with its length. */
export function joinRecords(records: readonly (readonly Uint8Array[])[]): Uint8Array[] {
  return records.flatMap((parts) => {
    const head = Buffer.allocUnsafe(4);
    head.writeUInt32LE(lengthOf(parts));
    return [head, ...parts];
  });
}

export function splitRecords(joined: Uint8Array): Uint8Array[] {
  const view = new DataView(joined.buffer, joined.byteOffset, joined.length);
  const parts: Uint8Array[] = [];
  for (let at = 0; at < joined.length;) {
    const end = at + 4 + view.getUint32(at, true);
    parts.push(joined.subarray(at + 4, end));
    at = end;
  }
  return parts;
}

function hex(word: number): string {
  return word.toString(16).padStart(8, '0');
}
