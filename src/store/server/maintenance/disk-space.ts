import { readdirSync, statfsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { Room } from '../../../replication/messages.ts';
import type { DirectoryGuard } from '../../../runtimes/host/directory/guard.ts';
import { type DiskSpace, spaceOf } from '../../../runtimes/host/disk.ts';
import type { GivenPath } from '../../../runtimes/host/given-path.ts';
import type { Host } from '../../../runtimes/host/host.ts';
import type { Log } from '../../../runtimes/host/log.ts';
import type { DiskStatus } from '../../api/member-status.ts';
import { RetentionFile } from './retention-file.ts';
import { SnapshotGrowth } from './snapshot-growth.ts';
import { budgetSpace } from './space-budget.ts';

const POLL_MS_MAX = 100;
const POLL_MS_MIN = 5;
/** Age at which the free space is measured again for a status or metrics request. */
const STALE_AFTER_MS = 2 * POLL_MS_MAX;
/**
 * Assumed peak write rate. The poll interval is chosen so that writes at this rate cannot use up the spare disk space
 * between two polls.
 */
const WRITE_BYTES_PER_MS = 1_000_000;
/**
 * More disk space than any flush of the log to storage needs. With this much free, the size of the unflushed log
 * need not be measured, and a compaction needs no smaller flushes.
 */
const AMPLE_BYTES = 2 ** 30;

const LOW_SPACE = { level: 'error', event: 'diskShort' } as const;
const ENOUGH_SPACE = { level: 'info', event: 'diskHasRoom' } as const;

export interface DiskSpaceOptions {
  readonly unflushedBytes: () => number;
  readonly isSweeping: () => boolean;
  /** Called after every poll of the disk, with the message that tells the member's replicas about the free space. */
  readonly onSpace: (space: Room) => void;
  /** Called while `isFreeing`, unless a snapshot is pinned. Only a flush frees the log, and the pages of compacted history. */
  readonly startFlushes: () => void;
  /** The snapshots that are pinned for backups and long reads. */
  readonly snapshots: { readonly hasPins: boolean; releasePins(): void };
  readonly onLog: Log | undefined;
}

/** The disk that holds a member's data directory. */
export interface DataDisk {
  /** Returns the size of the storage files. Makes blocking system calls. */
  storageBytes(): number;
  monitorSpace(options: DiskSpaceOptions): DiskSpaceMonitor;
  readonly retentionFile: RetentionFile;
}

type DiskHost = Pick<Host, 'activity' | 'freeDiskBytes' | 'reusableBytes' | 'unusableBytes'>;

export function dataDisk(guard: DirectoryGuard, host: DiskHost): DataDisk {
  const directory: GivenPath = guard.shared;
  let lastBytes = 0;
  const storageBytes = (): number => {
    try {
      lastBytes = directorySize(join(directory.path, 'storage'));
    } catch {
      // Report the last known size if the files cannot be read, for example when file descriptors run out.
    }
    return lastBytes;
  };
  return {
    storageBytes,
    monitorSpace: (options) => new DiskSpaceMonitor(directory, host, new SnapshotGrowth(storageBytes), options),
    retentionFile: new RetentionFile(guard),
  };
}

function directorySize(directory: string): number {
  const names = readdirSync(directory, { encoding: 'utf8', recursive: true });
  const files = names.map((name) => statSync(join(directory, name), { throwIfNoEntry: false }));
  return files.reduce((bytes, file) => bytes + (file?.isFile() ? file.size : 0), 0);
}

/**
 * Polls the free space on a member's disk, so that writes are refused before the disk is completely full. An idle member
 * does not poll. Other programs may fill the disk meanwhile, so it checks again before it handles its next event.
 */
export class DiskSpaceMonitor {
  readonly #directory: GivenPath;
  readonly #host: DiskHost;
  readonly #snapshotGrowth: SnapshotGrowth;
  readonly #options: DiskSpaceOptions;
  readonly #stopPolling: () => void;
  #spareBytes = 0;
  #freeBytes = 0;
  #totalBytes = 0;
  #reportedAtMs = 0;
  #isPolling = false;
  #isClosed = false;
  #isLow = false;
  #isFreeing = false;

  constructor(directory: GivenPath, host: DiskHost, snapshotGrowth: SnapshotGrowth, options: DiskSpaceOptions) {
    this.#directory = directory;
    this.#host = host;
    this.#snapshotGrowth = snapshotGrowth;
    this.#options = options;
    this.#report(spaceOf(statfsSync(directory.path))); // the first check is synchronous, so that it precedes any write
    this.#stopPolling = host.activity.repeat({
      intervalMs: () => this.#pollIntervalMs(),
      onInterval: () => void this.#poll(),
      onResume: () => this.checkNow(),
    });
  }

  /** Bytes by which the storage file can grow before writes are refused. */
  get spareBytes(): number {
    this.#checkIfStale();
    return this.#spareBytes;
  }

  /** Whether the disk is low on space, but still has enough for the flushes that free up space. */
  get isFreeing(): boolean {
    return this.#isFreeing;
  }

  get status(): DiskStatus {
    this.#checkIfStale();
    return this.lastStatus;
  }

  /** The result of the latest poll. Unlike `status`, it never makes a blocking system call. */
  get lastStatus(): DiskStatus {
    // An elastic file system may report 8 EiB, which exceeds the safe integer range of our messages.
    const freeBytes = Math.min(this.#freeBytes, Number.MAX_SAFE_INTEGER);
    return { freeBytes, totalBytes: Math.min(this.#totalBytes, Number.MAX_SAFE_INTEGER), isLow: this.#isLow };
  }

  close(): void {
    this.#isClosed = true;
    this.#stopPolling();
  }

  #pollIntervalMs(): number {
    const isFileSteady = this.#isLow && !this.#options.snapshots.hasPins;
    const fullInMs = isFileSteady ? POLL_MS_MAX : Math.floor(this.#spareBytes / WRITE_BYTES_PER_MS);
    return Math.min(POLL_MS_MAX, Math.max(POLL_MS_MIN, fullInMs));
  }

  /** This method and `checkNow` ignore errors: if the disk is failing, the next write reports it. */
  async #poll(): Promise<void> {
    if (this.#isPolling) return;
    this.#isPolling = true;
    const startMs = performance.now();
    const freeBytes = await this.#host.freeDiskBytes().catch(() => null);
    this.#isPolling = false;
    const isOutdated = this.#reportedAtMs > startMs;
    if (freeBytes === null || isOutdated || this.#isClosed) return;
    this.#report({ freeBytes, totalBytes: this.#totalBytes });
  }

  #checkIfStale(): void {
    if (performance.now() - this.#reportedAtMs > STALE_AFTER_MS) this.checkNow();
  }

  checkNow(): void {
    if (this.#isClosed) return;
    let space: DiskSpace;
    try {
      space = spaceOf(statfsSync(this.#directory.path));
    } catch {
      return;
    }
    this.#report(space);
  }

  #report({ freeBytes, totalBytes }: DiskSpace): void {
    const { unflushedBytes, isSweeping, onSpace, startFlushes, snapshots, onLog } = this.#options;
    if (this.#snapshotGrowth.isExcessive({ freeBytes, totalBytes }, snapshots.hasPins)) snapshots.releasePins();
    const isAmple = freeBytes > AMPLE_BYTES;
    const usage = {
      freeBytes,
      totalBytes,
      // Exclude unusable free pages. Otherwise a busy file would grow into the space reserved for the log, and never
      // shrink.
      pageBytes: this.#host.reusableBytes - this.#host.unusableBytes,
      unflushedBytes: isAmple ? 0 : unflushedBytes(),
      isSweeping: !isAmple && isSweeping(),
      isPinned: snapshots.hasPins,
    };
    const { isLow, leftBytes, dataBytes, fileBytes, flushBytesMax, canFlush } = budgetSpace(usage, this.#isLow);
    if (isLow !== this.#isLow) {
      onLog?.(describeSpace(this.#directory.name, leftBytes, isLow), {
        ...(isLow ? LOW_SPACE : ENOUGH_SPACE),
        leftBytes,
      });
    }
    this.#freeBytes = freeBytes;
    this.#totalBytes = totalBytes;
    this.#isLow = isLow;
    this.#isFreeing = isLow && canFlush;
    this.#spareBytes = fileBytes;
    this.#reportedAtMs = performance.now();
    const room = { type: 'room', isShort: isLow, flushBytesMax, disk: { freeBytes: dataBytes, totalBytes } } as const;
    this.#host.activity.ignore(() => onSpace(room));
    if (this.#isFreeing && !snapshots.hasPins) this.#host.activity.ignore(startFlushes);
  }
}

function describeSpace(directory: string, leftBytes: number, isLow: boolean): string {
  const space = `the disk of "${directory}" has ${Math.floor(leftBytes / 1e6)} MB left`;
  if (!isLow) return `${space}, which is enough again`;
  return `${space}: free some space. Unless a majority of the members have space, only deletions and compactions are accepted`;
}
