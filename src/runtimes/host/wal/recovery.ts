/**
 * Crash recovery of the write-ahead log: reads all segments in order, and returns each process's records since its last
 * checkpoint.
 *
 * The hard part is an unreadable batch. If a crash tore the write, the batch was never acknowledged and can be
 * discarded. If it was corrupted later, discarding it would lose acknowledged records. The writer starts a batch only
 * when the previous one is durable, which gives the rule:
 *
 * - If any valid head with a higher sequence number follows, the batch was once complete. Recovery throws
 *   `WalCorruptError`.
 * - Otherwise it is treated as a torn write. Recovery discards it and reports that.
 *
 * The last batch is covered too, by the mark that follows it (format.ts). The mark reaches the page cache before the
 * batch is acknowledged, so it survives a killed process, and is synced after 100 ms without writes. Two cases are
 * indistinguishable from a torn write: corruption of the last batch after a power failure within those 100 ms, and
 * corruption that also destroys the mark.
 *
 * Recovery also refuses a log with a missing segment, which it detects from segment numbers, seals and record ordinals.
 */
import { join } from 'node:path';
import { isArrayBuffer } from 'node:util/types';
import { type Disk, localDisk } from '../disk.ts';
import { type Damage, type UnreadableTail, WalCorruptError } from './errors.ts';
import {
  BATCH_HEAD_BYTES,
  type BatchHead,
  decodeBatchHead,
  decodeRecord,
  decodeSegmentHeader,
  lengthOf,
  nextBatchMagic,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  splitRecords,
  TRAILER_BYTES,
  type WalRecord,
} from './format.ts';
import { findSegments, segmentName } from './segment.ts';

/** A process's live records: its last checkpoint and all later records. `firstSegment` contains the oldest of them. */
export interface LiveRecords {
  readonly firstSegment: number;
  /**
   * Number of the process's last record, counted from its latest checkpoint. 0 if the last record is that checkpoint.
   */
  readonly ordinal: number;
  readonly records: Uint8Array[];
}

export interface Tail {
  readonly segment: SegmentHeader;
  /** Offset at which the next batch is written. */
  readonly at: number;
}

/** The log's content, and the position at which writing resumes. */
export interface Recovered {
  readonly live: Map<string, LiveRecords>;
  /** Null if the directory has no log yet. */
  readonly tail: Tail | null;
  /** An empty, preallocated segment after the tail, or null if there is none. */
  readonly spare: SegmentHeader | null;
  /** The torn write that was discarded, or null if the log ended cleanly. */
  readonly discarded: UnreadableTail | null;
  readonly nextSequence: number;
  readonly segments: readonly number[];
}

type End =
  | { readonly type: 'open' | 'sealed'; readonly at: number }
  | { readonly type: 'broken'; readonly at: number; readonly damage: Unreadable };

interface Unreadable {
  readonly at: number;
  readonly found: string;
}

interface Scanned {
  readonly path: string;
  readonly header: SegmentHeader;
  readonly bytes: Buffer;
  readonly end: End;
}

/** The decoders that recovery uses. A migration supplies its own to read an older format. */
export interface WalDecoders {
  readonly decodeSegmentHeader: typeof decodeSegmentHeader;
  readonly decodeBatchHead: typeof decodeBatchHead;
  readonly decodeRecord: typeof decodeRecord;
}

const DECODERS: WalDecoders = { decodeSegmentHeader, decodeBatchHead, decodeRecord };

/**
 * Reads the log in a directory, discarding a torn write at its end.
 * @throws WalCorruptError if data that was once durable is missing or unreadable
 */
export async function recover(
  disk: Pick<Disk, 'list' | 'remove' | 'sync' | 'read'>,
  directory: string,
  owner: number,
  decoders: WalDecoders = DECODERS,
): Promise<Recovered> {
  const recovery = new Recovery(owner, decoders);
  const segments = await findSegments(disk, directory);
  const contents: Buffer[] = [];
  for (const number of segments) {
    const path = join(directory, segmentName(number));
    await disk.sync(path); // a killed process may have left data only in the page cache, and recovered records must be durable
    const bytes = await disk.read(path);
    contents.push(bytes);
    recovery.add(path, number, bytes);
  }
  const recovered = recovery.finish();
  // Free the segment buffers now. They are megabytes each and mostly unused. Left to the garbage collector, they would
  // pile up over many starts, and the allocator would keep their memory.
  for (const { records } of recovered.live.values()) moveToOwnBuffer(records);
  if (disk.read === localDisk.read) contents.forEach(free); // another `Disk` may still use the buffers that it returned
  return { ...recovered, segments };
}

/** Replaces each record with a copy, so that none refers to a segment. */
function moveToOwnBuffer(records: Uint8Array[]): void {
  const joined = new Uint8Array(lengthOf(records));
  let at = 0;
  for (const [index, record] of records.entries()) {
    joined.set(record, at);
    records[index] = joined.subarray(at, at + record.length);
    at += record.length;
  }
}

/** Frees a buffer's memory now, unless it is a slice of a pooled buffer. */
function free({ buffer, length }: Buffer): void {
  if (isArrayBuffer(buffer) && buffer.byteLength === length) buffer.transfer(0);
}

class Recovery {
  readonly #owner: number;
  readonly #decoders: WalDecoders;
  readonly #live = new Map<
    string,
    { firstSegment: number; ordinal: number; records: Uint8Array[]; isComplete: boolean }
  >();
  #nextSequence: number | null = null;
  #last: Scanned | null = null; // the last non-empty segment, or the only one
  #spare: Scanned | null = null; // an empty segment preallocated after `#last`

  constructor(owner: number, decoders: WalDecoders) {
    this.#decoders = decoders;
    this.#owner = owner;
  }

  add(path: string, number: number, bytes: Buffer): void {
    const header = this.#readHeader(path, number, bytes);
    const before = this.#spare ?? this.#last;
    if (before !== null && before.header.number + 1 !== number) {
      const found = `the next segment is number ${number}, expected ${before.header.number + 1}`;
      throw new WalCorruptError({ file: path, at: 0, found, proof: 'segments are numbered without gaps' });
    }
    const end = this.#readBatches(header, bytes);
    const scanned: Scanned = { path, header, bytes, end };
    const isEmpty = end.at === SEGMENT_HEADER_BYTES && !this.#hasLaterBatch(scanned);
    if (this.#last === null) this.#last = scanned;
    else if (isEmpty && this.#last.end.type !== 'sealed') this.#spare = scanned;
    else this.#advanceTo(scanned);
  }

  finish(): Omit<Recovered, 'segments'> {
    const last = this.#last;
    if (last === null) return { live: this.#live, tail: null, spare: null, discarded: null, nextSequence: 1 };
    if (last.end.type === 'sealed') {
      const file = last.path.replace(segmentName(last.header.number), segmentName(last.header.number + 1));
      throw new WalCorruptError({
        file,
        at: 0,
        found: 'the segment is missing',
        proof: 'the previous segment is sealed, so this one existed',
      });
    }
    if (this.#hasLaterBatch(last)) throw new WalCorruptError(damageOf(last, 'a later batch follows in this file'));
    this.#checkComplete(last.path);
    const spare = this.#spare?.header ?? null;
    return {
      live: this.#live,
      tail: { segment: last.header, at: last.end.at },
      spare,
      discarded: unreadableTailOf(last),
      nextSequence: this.#nextSequence ?? 1,
    };
  }

  #readHeader(path: string, number: number, bytes: Buffer): SegmentHeader {
    const proof = "a segment's header is synced before the file gets this name";
    const header = this.#decoders.decodeSegmentHeader(bytes);
    const fail = (found: string): never => {
      throw new WalCorruptError({ file: path, at: 0, found, proof });
    };
    if (typeof header === 'string') return fail(header);
    if (header.number !== number) return fail(`the header is that of segment ${header.number}`);
    if (header.owner !== this.#owner) return fail('the segment belongs to another node or another cluster');
    if (header.bytes !== bytes.length) return fail(`the file has ${bytes.length} bytes, expected ${header.bytes}`);
    return header;
  }

  /**
   * Makes `scanned` the last segment. The writer seals a segment (writes an end marker) before it uses the next one, so
   * a previous segment without a seal is corrupt.
   */
  #advanceTo(scanned: Scanned): void {
    const last = this.#last;
    if (last !== null && last.end.type !== 'sealed') {
      throw new WalCorruptError(
        damageOf(last, `the next segment, "${scanned.path}", has records, so this one was complete`),
      );
    }
    this.#last = scanned;
  }

  #readBatches(header: SegmentHeader, bytes: Buffer): End {
    for (let at = SEGMENT_HEADER_BYTES; ;) {
      const head = this.#decoders.decodeBatchHead(bytes, at, header.salt);
      if (typeof head === 'string') return { type: 'broken', at, damage: { at, found: head } };
      this.#nextSequence ??= head.sequence;
      if (head.sequence !== this.#nextSequence) {
        const found = `batch ${head.sequence} is here, expected batch ${this.#nextSequence}`;
        return { type: 'broken', at, damage: { at, found } };
      }
      if (head.kind === 'mark') return { type: 'open', at };
      if (head.kind === 'seal') return { type: 'sealed', at };
      const records = readRecords(bytes, at, head, this.#decoders);
      if (!Array.isArray(records)) return { type: 'broken', at, damage: records };
      for (const record of records) this.#apply(record, header.number);
      this.#nextSequence += 1;
      at += BATCH_HEAD_BYTES + head.bytes;
    }
  }

  #apply(record: WalRecord, segment: number): void {
    const { process, ordinal } = record;
    if (record.kind === 'checkpoint') {
      const records = splitRecords(record.bytes);
      this.#live.set(process, { firstSegment: segment, ordinal: 0, records, isComplete: true });
      return;
    }
    const live = this.#live.get(process);
    if (live === undefined) {
      this.#live.set(process, { firstSegment: segment, ordinal, records: [record.bytes], isComplete: ordinal === 1 });
      return;
    }
    live.isComplete = live.isComplete && ordinal === live.ordinal + 1;
    live.ordinal = ordinal;
    live.records.push(record.bytes);
  }

  /**
   * Returns whether the segment has a valid batch header with a later sequence number beyond the point where reading
   * stopped. If so, the unreadable batch was once complete, so it is corruption and not a torn write.
   */
  #hasLaterBatch({ bytes, header, end }: Scanned): boolean {
    if (end.type === 'sealed') return false;
    const expected = this.#nextSequence ?? 1;
    for (let at = nextBatchMagic(bytes, end.at); at !== -1; at = nextBatchMagic(bytes, at + 1)) {
      const head = this.#decoders.decodeBatchHead(bytes, at, header.salt);
      if (typeof head !== 'string' && head.sequence > expected) return true;
    }
    return false;
  }

  #checkComplete(file: string): void {
    for (const [process, live] of this.#live) {
      if (live.isComplete) continue;
      const found = `records of process "${process}" before its record ${live.ordinal} are missing`;
      throw new WalCorruptError({ file, at: 0, found, proof: 'records are numbered since the last checkpoint' });
    }
  }
}

function readRecords(bytes: Buffer, at: number, head: BatchHead, decoders: WalDecoders): WalRecord[] | Unreadable {
  const records: WalRecord[] = [];
  const limit = at + BATCH_HEAD_BYTES + head.bytes;
  let next = at + BATCH_HEAD_BYTES;
  if (limit > bytes.length) return { at, found: 'the batch is longer than its segment' };
  for (let index = 0; index < head.records; index += 1) {
    const decoded = decoders.decodeRecord(bytes, next, limit);
    if (typeof decoded === 'string') return { at: next, found: decoded };
    records.push(decoded.record);
    next = decoded.end;
  }
  return next === limit ? records : { at: next, found: 'the batch is longer than its records' };
}

function unreadableTailOf({ path, bytes, end }: Scanned): UnreadableTail | null {
  if (end.type !== 'broken') return null;
  const isUnwritten = bytes.subarray(end.at, end.at + TRAILER_BYTES).every((byte) => byte === 0);
  return isUnwritten ? null : { file: path, ...end.damage };
}

function damageOf({ path, end }: Scanned, proof: string): Damage {
  const { at, found } = end.type === 'broken' ? end.damage : { at: end.at, found: 'the log ends' };
  return { file: path, at, found, proof };
}
