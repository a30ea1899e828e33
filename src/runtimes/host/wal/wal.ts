/**
 * The write-ahead log, which all processes of a node share. It is a sequence of preallocated segment files.
 *
 * Writing uses group commit, with one synced write in flight at a time:
 *   1. `append` or `checkpoint` queues a record and returns its position.
 *   2. All queued records are written and synced as one batch. Records appended meanwhile form the next batch.
 *   3. A mark is written after the batch, and `onDurable` reports the new position. Only then may the node release the
 *      messages that depend on those records.
 *
 * A checkpoint replaces all earlier records of its process. The oldest segments are deleted or recycled once they
 * contain no live record. So that an idle process does not retain an old segment, small sets of live records are copied
 * forward as a checkpoint whenever a new segment starts.
 *
 * A recycled file keeps its old bytes until they are overwritten. To erase the superseded records, call `beginErasure`,
 * then `leaveOldFiles` and `removeOldFiles` until each succeeds.
 *
 * While the disk is full or no file descriptor is free, writes wait and retry. Any other write error is final, because
 * the file's state is then unknown: the log calls `onFailed`, and nothing more becomes durable.
 *
 * See format.ts for the bytes, and recovery.ts for what happens after a crash.
 */
import { join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { unpooled } from '../../../kernel/data/unpooled.ts';
import { asError } from '../../../kernel/realms.ts';
import { type Disk, FULL_RETRY_MS, isError, isFullDisk, isOutOfDescriptors } from '../disk.ts';
import { type UnreadableTail, WalCorruptError, WalMissingError, WalWriteError } from './errors.ts';
import {
  BATCH_HEAD_BYTES,
  type BatchKind,
  encodeBatchHead,
  encodeRecord,
  joinRecords,
  lengthOf,
  type NewRecord,
  recordBytes,
  SEGMENT_HEADER_BYTES,
  type SegmentHeader,
  TRAILER_BYTES,
} from './format.ts';
import { type Recovered, recover } from './recovery.ts';
import {
  createSegment,
  type RetiredPath,
  removeRetiredBefore,
  retireSegment,
  type Segment,
  segmentName,
} from './segment.ts';

export interface WalOptions {
  readonly directory: string;
  /** Identifies the cluster and node. A log with a different owner is refused. */
  readonly owner: string;
  /** If true, a missing log is an error instead of being created. Default: false. */
  readonly mustExist?: boolean;
  /** Called when all records up to this position are durable. */
  readonly onDurable: (position: number) => void;
  /** Called when a write starts waiting for free disk space, or for a free file descriptor. */
  readonly onFull?: (cause: unknown) => void;
  /** Called with the duration of each synced write. */
  readonly onWritten?: (ms: number) => void;
  /** Called when a write took longer than `SLOW_MS`. */
  readonly onSlow?: (ms: number) => void;
  /**
   * Returns how many of the last `ms` milliseconds the event loop was blocked by page faults. That time is not counted
   * as slow writing.
   */
  readonly faultingMsWithin?: (ms: number) => number;
  /** Called if recovery discarded an unreadable batch at the end of the log. */
  readonly onTailDiscarded?: (tail: UnreadableTail) => void;
  /** Called when a write has failed. Nothing more will become durable. */
  readonly onFailed: (error: Error) => void;
  readonly segmentBytes?: number;
  readonly disk: Disk;
}

const SEGMENT_BYTES_DEFAULT = 16 * 1024 * 1024;
/**
 * The first segment is small, so that a new store starts quickly. The size then doubles with each segment, up to
 * `segmentBytes`.
 */
const FIRST_SEGMENT_BYTES = 4 * 1024 * 1024;
/** Maximum share of the free disk space that a new segment takes, to leave space for the storage and other programs. */
const FREE_SPACE_SHARE_MAX = 1 / 4;
const SEGMENT_BYTES_MIN = 1024 * 1024;
/** Maximum number of old segment files kept for reuse. One flush of the storage frees about this many. */
const RECYCLABLE_MAX = 4;
/**
 * New segments are not filled with zeros in advance if the average batch has at least this size. Zero-filling halves
 * the cost of small writes, but doubles that of large ones.
 */
const LARGE_BATCH_BYTES = 64 * 1024;
/**
 * With less free disk space than this, new segments are always zero-filled instead of sparse. That reserves their
 * space, so that requests to delete data can still be logged when the disk fills up.
 */
const SPARSE_FREE_BYTES_MIN = 1024 ** 3;
const BATCH_BYTES_MAX = 8 * 1024 * 1024;
const BUFFER_BYTES_MAX = BATCH_HEAD_BYTES + BATCH_BYTES_MAX + TRAILER_BYTES;
const SLOW_MS = 500;
const IDLE_BEFORE_MARK_MS = 100;
/**
 * Live records of a process up to this total size are copied forward into each new segment, so that old segments can be
 * deleted.
 */
const CARRIED_BYTES_MAX = 64 * 1024;
const CARRIED_SHARE_MAX = 1 / 16; // the copied records are also limited to this fraction of a segment's size

/** Tracks a process's live records: its last checkpoint and all later records. */
interface LiveState {
  firstSegment: number;
  ordinal: number;
  bytes: number;
  /**
   * Copies of the process's live records, which are rewritten into each new segment so that old segments can be
   * deleted. Null if they are too large for that.
   */
  carried: Uint8Array[] | null;
}

/** A node's write-ahead log. */
export class Wal {
  readonly #options: WalOptions;
  readonly #disk: Disk;
  readonly #owner: number;
  readonly #carriedBytesMax: number;
  readonly #live = new Map<string, LiveState>();
  /** For each segment number, how many processes have their oldest live record in that segment. */
  readonly #processesByFirstSegment = new Map<number, number>();
  #segment: Segment;
  #next: Promise<Segment> | null = null; // the next segment, preallocated in the background
  #firstSegment: number;
  #at: number;
  #sequence: number;
  #firstSequence: number; // sequence number of the current segment's first batch
  #pending: NewRecord[] = [];
  #appended = 0; // log positions: the number of records appended since opening, and (below) how many of them are durable
  #durable = 0;
  /**
   * Reused for every batch except a single oversized record. It grows on demand: a large block for each log would
   * fragment the allocator's memory in a process that opens one log after another.
   */
  #buffer: Buffer = Buffer.alloc(0);
  #running: Promise<void> | null = null;
  readonly #recyclable: RetiredPath[] = []; // retired segment files, which can be reused without zero-filling
  /** Segments from this number on are in files that were created after the last `beginErasure`. Only those are recycled. */
  #firstNewFile = 0;
  /** The next batch seals the current segment if its number is lower than this. */
  #segmentMin = 0;
  #marked = 0; // sequence number of the last synced mark, the empty header that shows the batch before it was complete
  #removing: Promise<void> = Promise.resolve();
  #idleTimer: NodeJS.Timeout | undefined;
  #state: 'open' | 'closing' | 'failed' = 'open';

  /**
   * Recovers the log in a directory, or creates one. `records` has each process's live records, oldest first.
   * @throws WalCorruptError, WalMissingError or WalWriteError
   */
  static async open(options: WalOptions): Promise<{ wal: Wal; records: ReadonlyMap<string, readonly Uint8Array[]> }> {
    const { disk } = options;
    const owner = crc32(options.owner);
    try {
      await disk.makeDirectory(options.directory);
      const recovered = await recover(disk, options.directory, owner);
      if (options.mustExist && recovered.tail === null) throw new WalMissingError(options.directory);
      if (recovered.discarded !== null) options.onTailDiscarded?.(recovered.discarded);
      const segment = await openTail(options, disk, owner, recovered);
      const next = recovered.spare === null ? null : await openSegment(options, disk, recovered.spare);
      const wal = new Wal(options, { disk, owner, recovered, segment, next });
      return { wal, records: new Map([...recovered.live].map(([process, { records }]) => [process, records])) };
    } catch (error) {
      if (error instanceof WalCorruptError || error instanceof WalMissingError) throw error;
      throw new WalWriteError(`open the write-ahead log in "${options.directory}"`, causeOf(error));
    }
  }

  private constructor(
    options: WalOptions,
    start: { disk: Disk; owner: number; recovered: Recovered; segment: Segment; next: Segment | null },
  ) {
    const { tail, nextSequence, segments, live } = start.recovered;
    this.#options = options;
    this.#disk = start.disk;
    this.#owner = start.owner;
    const segmentBytesMax = options.segmentBytes ?? SEGMENT_BYTES_DEFAULT;
    this.#carriedBytesMax = Math.min(CARRIED_BYTES_MAX, segmentBytesMax * CARRIED_SHARE_MAX);
    this.#segment = start.segment;
    this.#at = tail?.at ?? SEGMENT_HEADER_BYTES;
    this.#sequence = nextSequence;
    this.#firstSequence = nextSequence;
    this.#firstSegment = segments[0] ?? start.segment.header.number;
    for (const [process, { firstSegment, ordinal, records }] of live) {
      const bytes = records.reduce((sum, record) => sum + record.length, 0);
      const carried = bytes <= this.#carriedBytesMax ? records.map((record) => unpooled(record)) : null;
      this.#live.set(process, { firstSegment, ordinal, bytes, carried });
      this.#countFirst(firstSegment, 1);
    }
    if (start.next !== null) this.#next = Promise.resolve(start.next);
  }

  /** Number of record batches ever made durable, including those in deleted segments. */
  get batches(): number {
    return this.#sequence - 1;
  }

  /** Appends a record and returns its position. The bytes must not change until the record is durable. */
  append(process: string, ...parts: readonly Uint8Array[]): number {
    this.#assertOpen();
    const live = this.#liveState(process);
    live.ordinal += 1;
    live.bytes += lengthOf(parts);
    if (live.bytes > this.#carriedBytesMax) live.carried = null;
    live.carried?.push(unpooled(Buffer.concat(parts)));
    return this.#push({ kind: 'persist', process, ordinal: live.ordinal, parts });
  }

  /** Atomically replaces all of a process's records. Returns the checkpoint's position. */
  checkpoint(process: string, records: readonly (readonly Uint8Array[])[]): number {
    this.#assertOpen();
    return this.#pushCheckpoint(process, records);
  }

  /**
   * Marks all existing segment files for erasure, including the next segment, which may be a recycled file. @internal
   */
  beginErasure(): void {
    this.#firstNewFile = this.#segment.header.number + 2;
    for (const path of this.#recyclable.splice(0))
      this.#removing = this.#removing.then(() => this.#disk.remove(path)).catch(() => undefined);
  }

  /**
   * Returns whether the current segment is in a file created after `beginErasure`. If not, makes a later batch rotate
   * to the next segment once that is allocated, so that no write waits for it. The caller must append a record before
   * it calls again.
   * @throws WalWriteError if the segment cannot be created. The log stays usable @internal
   */
  async leaveOldFiles(): Promise<boolean> {
    if (this.#segment.header.number >= this.#firstNewFile) return true;
    const next = this.#next;
    try {
      if (next !== null) this.#segmentMin = (await next).header.number;
    } catch (error) {
      if (this.#next === next) this.#next = null;
      throw error;
    }
    return false;
  }

  /**
   * Deletes the files marked by `beginErasure`. Returns false if one still has a process's live records, so that
   * process must write a checkpoint. @internal
   */
  async removeOldFiles(): Promise<boolean> {
    await this.#removing;
    if (this.#firstSegment < this.#firstNewFile) return false;
    await removeRetiredBefore(this.#disk, this.#options.directory, this.#firstNewFile); // a removal may have failed
    return true;
  }

  /** Waits until all records are durable, or a write has failed. @internal */
  async drain(): Promise<void> {
    while (this.#running !== null) await this.#running;
  }

  /** Writes the pending records, syncs the final mark, and closes the files. */
  async close(): Promise<void> {
    clearTimeout(this.#idleTimer);
    if (this.#state === 'open') this.#state = 'closing';
    await this.drain();
    await this.#syncMark();
    await this.#removing;
    await this.#segment.file.close();
    const next = await this.#next?.catch(() => null);
    await next?.file.close();
    // Failures are ignored, because the next start deletes leftover files.
    for (const path of this.#recyclable) await this.#disk.remove(path).catch(() => undefined);
  }

  #assertOpen(): void {
    if (this.#state === 'closing') throw new Error('cannot append a record: the write-ahead log is closed');
  }

  #pushCheckpoint(process: string, records: readonly (readonly Uint8Array[])[]): number {
    const live = this.#liveState(process);
    live.ordinal = 0;
    live.bytes = records.reduce((sum, parts) => sum + lengthOf(parts), 0);
    live.carried = live.bytes <= this.#carriedBytesMax ? records.map((parts) => unpooled(Buffer.concat(parts))) : null;
    return this.#push({ kind: 'checkpoint', process, ordinal: 0, parts: joinRecords(records) });
  }

  #liveState(process: string): LiveState {
    let live = this.#live.get(process);
    if (live === undefined) {
      live = { firstSegment: Number.POSITIVE_INFINITY, ordinal: 0, bytes: 0, carried: [] };
      this.#live.set(process, live);
    }
    return live;
  }

  #push(record: NewRecord): number {
    this.#pending.push(record);
    this.#appended += 1;
    if (this.#running === null && this.#state !== 'failed') {
      // Start in a microtask, so that all records appended before the caller yields share one write.
      this.#running = Promise.resolve().then(() => this.#run(() => this.#writePending()));
    }
    return this.#appended;
  }

  async #run(write: () => Promise<void>): Promise<void> {
    try {
      await write();
      while (this.#pending.length > 0) await this.#writePending(); // picks up records that were appended while `write` was finishing
      if (this.#state === 'open') this.#awaitIdle();
    } catch (error) {
      this.#state = 'failed';
      this.#options.onFailed(explainFailure(error, this.#segment.path));
    } finally {
      this.#running = null;
    }
  }

  async #writePending(): Promise<void> {
    while (this.#pending.length > 0) {
      const { batch, bytes } = this.#takeBatch();
      if (!this.#fits(bytes) || this.#segment.header.number < this.#segmentMin) await this.#rotate(bytes);
      await this.#writeBatch('records', batch, bytes);
      this.#at += BATCH_HEAD_BYTES + bytes;
      this.#sequence += 1;
      await this.#writeUnsyncedMark();
      this.#durable += batch.length;
      this.#options.onDurable(this.#durable);
      const { header } = this.#segment;
      const endsSoon = this.#at > header.bytes / 2 || header.number < this.#firstNewFile;
      if (this.#next === null && endsSoon) this.#prepareNext();
      if (batch.some(({ kind }) => kind === 'checkpoint')) this.#removeSuperseded();
    }
  }

  /** Takes as many pending records as fit in one batch, but at least one. */
  #takeBatch(): { batch: NewRecord[]; bytes: number } {
    const limit = Math.min(BATCH_BYTES_MAX, this.#segmentBytes(this.#segment.header.number + 1) - OVERHEAD_BYTES);
    let bytes = 0;
    let count = 0;
    for (const record of this.#pending) {
      const more = recordBytes(record);
      if (count > 0 && bytes + more > limit) break;
      bytes += more;
      count += 1;
    }
    const batch = count === this.#pending.length ? this.#pending : this.#pending.slice(0, count);
    this.#pending = count === this.#pending.length ? [] : this.#pending.slice(count);
    return { batch, bytes };
  }

  async #writeBatch(kind: BatchKind, batch: readonly NewRecord[], bytes: number): Promise<void> {
    const { file } = this.#segment;
    const encoded = this.#encodeBatch(kind, batch, bytes);
    const begunAt = performance.now();
    await this.#retryDuringShortage(() => file.write(encoded, this.#at)); // a write to a sparse segment can run out of space
    const ms = performance.now() - begunAt;
    this.#options.onWritten?.(ms);
    if (ms <= SLOW_MS) return;
    const ownMs = ms - (this.#options.faultingMsWithin?.(ms) ?? 0);
    if (ownMs > SLOW_MS) this.#options.onSlow?.(Math.round(ownMs));
  }

  #encodeBatch(kind: BatchKind, batch: readonly NewRecord[], bytes: number): Buffer {
    const { header } = this.#segment;
    const trailerBytes = kind === 'records' ? TRAILER_BYTES : 0;
    const length = Math.min(BATCH_HEAD_BYTES + bytes + trailerBytes, header.bytes - this.#at);
    const buffer = this.#bufferFor(length);
    encodeBatchHead(buffer, { kind, sequence: this.#sequence, bytes, records: batch.length }, header.salt);
    let at = BATCH_HEAD_BYTES;
    for (const record of batch) {
      at = encodeRecord(buffer, at, record);
      this.#trackFirstSegment(record, header.number);
    }
    return buffer.fill(0, at, length).subarray(0, length);
  }

  #bufferFor(length: number): Buffer {
    if (length > BUFFER_BYTES_MAX) return Buffer.allocUnsafeSlow(length);
    if (length > this.#buffer.length) this.#buffer = Buffer.allocUnsafeSlow(Math.min(2 * length, BUFFER_BYTES_MAX));
    return this.#buffer;
  }

  /** Updates the segment that holds a process's oldest live record, as a record is written to `segment`. */
  #trackFirstSegment({ process, kind, parts }: NewRecord, segment: number): void {
    const live = this.#liveState(process);
    if (kind !== 'checkpoint' && segment >= live.firstSegment) return;
    this.#countFirst(live.firstSegment, -1);
    live.firstSegment = segment;
    // Stop tracking a process whose checkpoint is empty, such as a retired one, so that it keeps no segment from being
    // deleted. Its old records cannot reappear once this checkpoint is deleted, because segments are deleted oldest
    // first.
    if (kind === 'checkpoint' && parts.length === 0 && live.carried?.length === 0) this.#live.delete(process);
    else this.#countFirst(segment, 1);
  }

  #countFirst(segment: number, more: number): void {
    const count = (this.#processesByFirstSegment.get(segment) ?? 0) + more;
    if (count > 0) this.#processesByFirstSegment.set(segment, count);
    else this.#processesByFirstSegment.delete(segment);
  }

  /**
   * Returns whether a batch fits in the current segment, leaving space for the marker that ends a full segment (the
   * seal).
   */
  #fits(bytes: number): boolean {
    return this.#at + 2 * BATCH_HEAD_BYTES + bytes <= this.#segment.header.bytes;
  }

  /** Seals the current segment and switches to a new one that is large enough for a batch of `bytes`. */
  async #rotate(bytes: number): Promise<void> {
    const next = await this.#nextSegment(OVERHEAD_BYTES + bytes);
    await this.#writeBatch('seal', [], 0);
    await this.#segment.file.close();
    this.#segment = next;
    this.#at = SEGMENT_HEADER_BYTES;
    this.#firstSequence = this.#sequence;
    this.#carryForward();
  }

  /**
   * Returns the preallocated segment if it is large enough. Otherwise creates one, and waits out a shortage if necessary.
   */
  async #nextSegment(bytesMin: number): Promise<Segment> {
    const number = this.#segment.header.number + 1;
    const prepared = await this.#next?.catch(() => null);
    this.#next = null;
    if (prepared && prepared.header.bytes >= bytesMin) return prepared;
    await prepared?.file.close();
    return this.#retryDuringShortage(() => this.#create(number, bytesMin));
  }

  async #retryDuringShortage<X>(work: () => Promise<X>): Promise<X> {
    for (let attempt = 1; ; attempt += 1) {
      try {
        return await work();
      } catch (error) {
        const cause = causeOf(error);
        if (!(isFullDisk(cause) || isOutOfDescriptors(cause)) || this.#state === 'closing') throw error;
        if (attempt === 1) this.#options.onFull?.(cause);
        await wait(FULL_RETRY_MS, undefined, { ref: false });
      }
    }
  }

  #prepareNext(): void {
    const next = this.#create(this.#segment.header.number + 1, 0);
    next.catch(() => undefined); // `#nextSegment` retries, and reports the error if it persists
    this.#next = next;
  }

  async #create(number: number, bytesMin: number): Promise<Segment> {
    const { directory } = this.#options;
    const freeBytes = await this.#disk.roomIn(directory);
    const shareBytes = Math.max(SEGMENT_BYTES_MIN, Math.floor(freeBytes * FREE_SPACE_SHARE_MAX));
    const bytes = Math.max(bytesMin, Math.min(this.#segmentBytes(number), shareBytes));
    const recycled = bytes === this.#segmentBytes(Number.POSITIVE_INFINITY) ? this.#recyclable.pop() : undefined;
    const batchBytes = this.#at / (this.#sequence - this.#firstSequence + 1);
    const filling =
      recycled ?? (batchBytes < LARGE_BATCH_BYTES || freeBytes < SPARSE_FREE_BYTES_MIN ? 'zeros' : 'hole');
    try {
      return await createSegment(this.#disk, directory, { number, bytes, owner: this.#owner }, filling);
    } catch (error) {
      throw new WalWriteError(`create the log segment "${join(directory, segmentName(number))}"`, error);
    }
  }

  #segmentBytes(number: number): number {
    return segmentBytes(this.#options, number);
  }

  /**
   * Rewrites small sets of live records as checkpoints in the current segment, so that older segments can be deleted.
   */
  #carryForward(): void {
    for (const [process, live] of this.#live) {
      if (live.carried !== null && live.firstSegment < this.#segment.header.number) {
        this.#pushCheckpoint(
          process,
          live.carried.map((record) => [record]),
        );
      }
    }
  }

  /** Deletes the segments before the oldest live record. It works oldest first, so that a crash never leaves a gap. */
  #removeSuperseded(): void {
    const lowWater = Math.min(this.#segment.header.number, ...this.#processesByFirstSegment.keys());
    if (lowWater <= this.#firstSegment) return;
    // A failure only wastes space. The next attempt resumes where this one failed.
    this.#removing = this.#removing.then(() => this.#removeBelow(lowWater)).catch(() => undefined);
  }

  async #removeBelow(lowWater: number): Promise<void> {
    const bytes = this.#segmentBytes(Number.POSITIVE_INFINITY);
    while (this.#firstSegment < lowWater) {
      const { directory } = this.#options;
      const number = this.#firstSegment;
      const path = await retireSegment(this.#disk, directory, number);
      this.#firstSegment += 1;
      // When space is low, new segments are shorter and cannot reuse these files, so keeping them would only waste
      // space.
      const isScarce = (await this.#disk.roomIn(directory)) * FREE_SPACE_SHARE_MAX < bytes;
      if (isScarce) for (const kept of this.#recyclable.splice(0)) await this.#disk.remove(kept);
      const isReusable =
        !isScarce && this.#recyclable.length < RECYCLABLE_MAX && (await this.#disk.lengthOf(path)) === bytes;
      if (isReusable && number >= this.#firstNewFile) this.#recyclable.push(path);
      else await this.#disk.remove(path);
    }
  }

  #awaitIdle(): void {
    this.#idleTimer ??= setTimeout(() => this.#syncMark(), IDLE_BEFORE_MARK_MS).unref();
    this.#idleTimer.refresh();
  }

  /**
   * Writes a mark, an empty batch header that shows that the preceding batch was complete, before that batch is
   * acknowledged. Even without a sync the mark survives a crash of this process, so recovery can distinguish damage to
   * an acknowledged batch from a torn write.
   */
  #writeUnsyncedMark(): Promise<void> {
    return this.#retryDuringShortage(() => this.#segment.file.note(this.#encodeBatch('mark', [], 0), this.#at));
  }

  /**
   * Rewrites the mark that shows the last batch was complete, this time with a sync, so that it also survives a power
   * failure. The next batch overwrites the mark.
   */
  async #syncMark(): Promise<void> {
    if (this.#state === 'failed' || this.#running !== null || this.#marked === this.#sequence) return;
    this.#running = this.#run(async () => {
      await this.#writeBatch('mark', [], 0);
      this.#marked = this.#sequence;
      await this.#writePending();
    });
    await this.#running;
  }
}

const OVERHEAD_BYTES = SEGMENT_HEADER_BYTES + 2 * BATCH_HEAD_BYTES;

function causeOf(error: unknown): unknown {
  return error instanceof WalWriteError ? error.cause : error;
}

function explainFailure(error: unknown, segmentPath: string): Error {
  const cause = causeOf(error);
  if (isError(cause, 'directoryLost')) return asError(cause);
  return error instanceof WalWriteError ? error : new WalWriteError(`write to "${segmentPath}"`, error);
}

function segmentBytes({ segmentBytes: bytesMax = SEGMENT_BYTES_DEFAULT }: WalOptions, number: number): number {
  return Math.min(bytesMax, FIRST_SEGMENT_BYTES * 2 ** (number - 1));
}

async function openTail(options: WalOptions, disk: Disk, owner: number, { tail }: Recovered): Promise<Segment> {
  const { directory } = options;
  if (tail === null)
    return createSegment(disk, directory, { number: 1, bytes: segmentBytes(options, 1), owner }, 'zeros');
  return openSegment(options, disk, tail.segment);
}

async function openSegment({ directory }: WalOptions, disk: Disk, header: SegmentHeader): Promise<Segment> {
  const path = join(directory, segmentName(header.number));
  return { header, path, file: await disk.open(path) };
}
