import type { DiskSpace } from '../../../runtimes/host/disk.ts';
import { reserveOf } from '../../../runtimes/host/disk-reserve.ts';

/** Fraction of the spare disk space by which the file may have grown. The rest is for the flush that is running. */
const GROWTH_SHARE_MAX = 1 / 4;

/**
 * Limits how far pinned snapshots make the data file grow into the disk's reserve. The pages that a flush replaces cannot
 * be reused until the snapshots are released. A file never gives that space back without a copy, so a file that has taken
 * the log's part of the reserve refuses writes indefinitely.
 */
export class SnapshotGrowth {
  readonly #storageBytes: () => number;
  /**
   * Size of the storage files at the first pin, or at the latest poll since then at which the disk reserve was
   * untouched. Null if no snapshot is pinned.
   */
  #baseBytes: number | null = null;

  constructor(storageBytes: () => number) {
    this.#storageBytes = storageBytes;
  }

  /** Call it after each poll of the disk. Returns whether the snapshots must be released. */
  isExcessive({ freeBytes, totalBytes }: DiskSpace, isPinned: boolean): boolean {
    const reserve = reserveOf(totalBytes);
    if (!isPinned || this.#baseBytes === null || freeBytes >= reserve.bytes) {
      this.#baseBytes = isPinned ? this.#storageBytes() : null;
      return false;
    }
    // If another program has used up the space reserved for the log, writes are rejected anyway, and only deletes need
    // space.
    const spareBytes = freeBytes < reserve.logBytes ? freeBytes : freeBytes - reserve.logBytes;
    return this.#storageBytes() - this.#baseBytes > GROWTH_SHARE_MAX * spareBytes;
  }
}
