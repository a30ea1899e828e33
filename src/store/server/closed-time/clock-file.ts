/**
 * Keeps the record of `closed-time.ts` in the data directory.
 *
 * The file stays open and is overwritten in place, within one disk sector. So an update only copies it to the page cache,
 * and needs no descriptor, no free space and no thread. Like a failed update, a torn or damaged file leaves no record.
 */
import { closeSync, constants, existsSync, fstatSync, ftruncateSync, openSync, statSync, writeSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { count, finite, record, text } from '../../../kernel/data/schema.ts';
import { nameBoot } from '../../../runtimes/host/boot.ts';
import type { DataDirectory } from '../../../runtimes/host/directory/directory.ts';
import { HintFile, readHintFile } from '../../../runtimes/host/directory/hint-file.ts';
import { privateMode } from '../../../runtimes/host/file-modes.ts';
import { now } from '../../../runtimes/host/runtime.ts';
import { wallNow } from '../../../runtimes/host/time.ts';
import type { ClockRecord, ClockRecords } from './closed-time.ts';

export const CLOCK_FILE = 'clock.json';
/**
 * File for the latest wall time seen. It is separate from the clock record, because it must survive runs that write no
 * record, and runs of release 0.8.
 */
export const LATEST_TIME_FILE = 'clock-latest.json';
const FILE_BYTES = 512;

interface StoredRecord extends ClockRecord {
  /**
   * The directory's start count. `incarnation` is the id of that start, and distinguishes directories with the same
   * count.
   */
  readonly starts: number;
  readonly incarnation: string;
  /** CRC-32 of the other fields. */
  readonly checksum: number;
}

const storedRecordV1 = record<StoredRecord>({
  starts: ['starts', count],
  incarnation: ['incarnation', text],
  process: ['process', text],
  originMs: ['originMs', finite],
  renewedByMs: ['renewedByMs', finite],
  boot: ['boot', text],
  checksum: ['checksum', count],
});

const latestTimeV1 = record<{ readonly wallMs: number }>({ wallMs: ['wallMs', finite] });

export class ClockFile implements ClockRecords {
  readonly previous: ClockRecord | null;
  readonly latestWallMs: number | null;
  readonly boot: string = nameBoot();
  readonly hadPeers: boolean;
  readonly nodeNow: () => number = now;
  readonly #directory: DataDirectory;
  readonly #path: string;
  readonly #latestTime: HintFile<{ readonly wallMs: number }>;
  /** Null until the first write, and after `close`. */
  #descriptor: number | null = null;
  /** Null until the file has been opened. */
  #sync: (() => Promise<void>) | null = null;

  /** @param directory  must already have recorded the current start */
  constructor(directory: DataDirectory) {
    const { starts, incarnations } = directory.history;
    this.#directory = directory;
    this.#path = directory.file(CLOCK_FILE);
    this.hadPeers = existsSync(directory.file('peers.json'));
    this.#latestTime = new HintFile(directory.guard, LATEST_TIME_FILE, latestTimeV1);
    this.latestWallMs = this.#latestTime.read()?.wallMs ?? null;
    const stored = readRecord(this.#path);
    this.previous = stored?.starts === starts - 1 && stored.incarnation === incarnations.at(-2)?.name ? stored : null;
  }

  wallNow(): number | null {
    return wallNow();
  }

  writeLatestWall(wallMs: number): void {
    this.#latestTime.write({ wallMs });
  }

  write(clock: ClockRecord | null): void {
    if (clock === null) return this.#discard();
    const { starts, incarnations } = this.#directory.history;
    const line = encodeRecord({ ...clock, starts, incarnation: incarnations.at(-1)?.name ?? '' });
    try {
      this.#descriptor ??= this.#open();
      this.#sync ??= this.#directory.disk.prepareSync(this.#path);
      if (this.#isOwn(this.#descriptor) && writeSync(this.#descriptor, line, 0) < line.length) this.#discard();
    } catch {
      this.#discard();
    }
  }

  sync(): void {
    if (this.#descriptor !== null) this.#sync?.().catch(() => this.#discard());
  }

  close(): void {
    const descriptor = this.#descriptor;
    this.#descriptor = null;
    try {
      if (descriptor !== null) closeSync(descriptor);
    } catch {
      // Ignore the error: writes to the store's own files will report a disk failure.
    }
  }

  #open(): number {
    this.#directory.guard.check();
    return openSync(this.#path, constants.O_WRONLY | constants.O_CREAT | constants.O_TRUNC, privateMode(this.#path));
  }

  /**
   * Whether the open file still belongs to this store. It does after the directory is moved, but not after another
   * store's files are copied over it.
   */
  #isOwn(descriptor: number): boolean {
    if (this.#directory.guard.isOwn()) return true;
    return statSync(this.#path, { throwIfNoEntry: false })?.ino !== fstatSync(descriptor).ino;
  }

  /**
   * Empties the file if it is open. Otherwise it holds at most an earlier start's record, which later starts reject.
   */
  #discard(): void {
    try {
      if (this.#descriptor !== null && this.#isOwn(this.#descriptor)) ftruncateSync(this.#descriptor);
    } catch {
      // Ignore the error: writes to the store's own files will report a disk failure.
    }
  }
}

export function encodeRecord(fields: Omit<StoredRecord, 'checksum'>): string {
  const json = JSON.stringify(storedRecordV1.save({ ...fields, checksum: checksumOf(fields) }));
  return `${json.padEnd(FILE_BYTES - 1)}\n`;
}

function readRecord(path: string): StoredRecord | null {
  const stored = readHintFile(path, storedRecordV1);
  return stored !== null && stored.checksum === checksumOf(stored) ? stored : null;
}

function checksumOf({
  starts,
  incarnation,
  process,
  originMs,
  renewedByMs,
  boot,
}: Omit<StoredRecord, 'checksum'>): number {
  return crc32([starts, incarnation, process, originMs, renewedByMs, boot].join());
}
