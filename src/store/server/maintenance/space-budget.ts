/** Decides from a disk's measurements whether a member is low on space, and how large its flushes may be. */
import { type DiskSpace, FLUSH_BASE_BYTES, FLUSH_SPACE_PER_BYTE } from '../../../runtimes/host/disk.ts';
import { reserveOf } from '../../../runtimes/host/disk-reserve.ts';

/**
 * Once the disk is low on space, it counts as low until the free space reaches this multiple of the reserve. The margin
 * prevents flapping.
 */
const HYSTERESIS = 1.25;
/**
 * `HYSTERESIS` during a compaction. Writes speed a compaction up, so its flushes need more space once writes resume.
 */
const SWEEP_HYSTERESIS = 2;
/** Fraction of the free space that one flush may use. */
const FLUSH_SHARE_MAX = 1 / 4;
/**
 * Fraction of the free space, excluding the log's reserve, that one flush may use during a compaction. The removed rows
 * are scattered, so each may make the flush copy a 4 KiB page although it counts as 64 bytes. The replaced pages are
 * reusable only a few flushes later, so one flush gets an eighth.
 */
const SWEEP_FLUSH_SHARE_MAX = 64 / 4096 / 8;
/**
 * Fraction of the file's free pages that counts as free space for a compaction's flush limit. Each growth of the file
 * adds free pages, so if all counted, the flushes would never get smaller, and the file could grow into the log's
 * space.
 */
const SWEEP_PAGE_SHARE = 1 / 4;

export interface SpaceUsage extends DiskSpace {
  /** Free pages in the storage file that new data can use. */
  readonly pageBytes: number;
  /** Size of the log that is not flushed yet. The space that its flush will need does not count as free. */
  readonly unflushedBytes: number;
  /** Whether a compaction is removing rows. */
  readonly isSweeping: boolean;
  /** Whether a snapshot is pinned, which may still read the free pages. */
  readonly isPinned: boolean;
}

export interface SpaceBudget {
  readonly isLow: boolean;
  /** The space that decides `isLow`. It includes the file's free pages, unless the log lacks space outside the file. */
  readonly leftBytes: number;
  /** Bytes by which the data can grow before writes are refused. */
  readonly dataBytes: number;
  /** Bytes by which the storage file can grow before writes are refused. */
  readonly fileBytes: number;
  readonly flushBytesMax: number;
  /** Whether a flush that starts now would find enough space. */
  readonly canFlush: boolean;
}

export function budgetSpace(usage: SpaceUsage, wasLow: boolean): SpaceBudget {
  const { freeBytes, totalBytes, pageBytes, unflushedBytes, isSweeping, isPinned } = usage;
  const reserve = reserveOf(totalBytes);
  const afterFlushBytes = freeBytes - FLUSH_SPACE_PER_BYTE * unflushedBytes;
  const leftBytes = Math.max(0, afterFlushBytes + pageBytes);
  // A flush makes the file grow despite its free pages if a snapshot still reads them, or if they are too scattered.
  const outsideBytes = Math.max(0, freeBytes - unflushedBytes);
  // This limit has no hysteresis: a compaction frees no space outside the file, so it could never reach a higher one.
  const isLogShort = outsideBytes < reserve.logBytes;
  const hysteresis = isSweeping ? SWEEP_HYSTERESIS : HYSTERESIS;
  const isLow = isLogShort || leftBytes < reserve.bytes * (wasLow ? hysteresis : 1);
  const sweepBytes = afterFlushBytes + (isPinned ? 0 : SWEEP_PAGE_SHARE * pageBytes);
  const flushBytesMax = isSweeping
    ? (sweepBytes - Math.min(freeBytes, reserve.logBytes)) * SWEEP_FLUSH_SHARE_MAX
    : afterFlushBytes * FLUSH_SHARE_MAX;
  return {
    isLow,
    leftBytes: isLogShort ? outsideBytes : leftBytes,
    dataBytes: isLow ? 0 : leftBytes - reserve.bytes,
    fileBytes: Math.max(0, afterFlushBytes - reserve.bytes),
    flushBytesMax: Math.max(0, flushBytesMax),
    canFlush: leftBytes >= FLUSH_BASE_BYTES,
  };
}
