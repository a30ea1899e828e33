/**
 * Decodes version 1 of the write-ahead log. Its segments and batches are laid out as in the current version, but it
 * uses CRC-32C checksums and a different record header.
 */
import { crc32c } from '../../../runtimes/host/crc32c.ts';
import { localDisk } from '../../../runtimes/host/disk.ts';
import { recover, type WalDecoders } from '../../../runtimes/host/wal/recovery.ts';

const SEGMENT_HEADER_BYTES = 4096;
const SEGMENT_CHECKSUM_AT = 32;
const BATCH_CHECKSUM_AT = 24;
const BATCH_KINDS = ['records', 'mark', 'seal'] as const;
const RECORD_HEAD_BYTES = 8;
/**
 * Size of the fixed fields of a record header: the record's kind, the length of the process name, and the record's
 * sequence number.
 */
const RECORD_FIXED_BYTES = 6;

const DECODERS: WalDecoders = {
  decodeSegmentHeader(page) {
    if (page.length < SEGMENT_HEADER_BYTES) return `the file has only ${page.length} bytes`;
    if (!hasChecksum(page, 0, SEGMENT_CHECKSUM_AT, 0)) return "the segment header's checksum is wrong";
    const [number, bytes] = [page.readUInt32LE(8), page.readUIntLE(12, 6)];
    return { number, bytes, salt: page.readUInt32LE(20), owner: page.readUInt32LE(24) };
  },

  decodeBatchHead(segment, at, salt) {
    if (at + BATCH_CHECKSUM_AT + 4 > segment.length) return 'the segment ends where a batch should begin';
    const kind = BATCH_KINDS[segment.readUInt32LE(at + 4)];
    if (kind === undefined || !hasChecksum(segment, at, BATCH_CHECKSUM_AT, salt)) return 'no batch begins here';
    const sequence = segment.readUIntLE(at + 8, 6);
    return { kind, sequence, bytes: segment.readUInt32LE(at + 16), records: segment.readUInt32LE(at + 20) };
  },

  decodeRecord(segment, at, limit) {
    const content = at + RECORD_HEAD_BYTES;
    const nameAt = content + RECORD_FIXED_BYTES;
    const end = nameAt > limit ? nameAt : content + segment.readUInt32LE(at);
    if (end > limit) return 'the batch ends within a record';
    const checksum = crc32c(segment.subarray(content, end), crc32c(segment.subarray(at, at + 4), 0));
    if (checksum !== segment.readUInt32LE(at + 4)) return "the record's checksum is wrong";
    const bytesAt = nameAt + segment.readUInt8(content + 1);
    const record = {
      kind: segment[content] === 1 ? 'checkpoint' : 'persist',
      process: segment.toString('utf8', nameAt, bytesAt),
      ordinal: segment.readUInt32LE(content + 2),
      bytes: new Uint8Array(segment.buffer, segment.byteOffset + bytesAt, end - bytesAt),
    } as const;
    return { record, end };
  },
};

/**
 * Returns each process's records; null if the log has no segment.
 * @throws WalCorruptError
 */
export async function readRecords(
  directory: string,
  owner: string,
): Promise<Map<string, readonly Uint8Array[]> | null> {
  const { live, tail } = await recover(localDisk, directory, crc32c(Buffer.from(owner), 0), DECODERS);
  return tail === null ? null : new Map([...live].map(([process, { records }]) => [process, records]));
}

function hasChecksum(bytes: Buffer, at: number, length: number, seed: number): boolean {
  return crc32c(bytes.subarray(at, at + length), seed) === bytes.readUInt32LE(at + length);
}
