/**
 * The disk space that a node keeps free for operations that free space: logging deletions, and flushing them. Free pages
 * in the data file count towards it, but the write-ahead log cannot use those, so half of it must be outside the file.
 */
import type { DiskSpace } from './disk.ts';

const RESERVE_BYTES_MAX = 64 * 1024 * 1024;
/** Limits the reserve on a small disk, as a fraction of its size. */
const RESERVE_SHARE_MAX = 1 / 4;

interface Reserve {
  /** The whole reserve, inside or outside the data file. */
  readonly bytes: number;
  /** The part that must be outside the data file. */
  readonly logBytes: number;
}

export function reserveOf(totalBytes: number): Reserve {
  const bytes = Math.min(RESERVE_BYTES_MAX, totalBytes * RESERVE_SHARE_MAX);
  return { bytes, logBytes: bytes / 2 };
}

/**
 * Returns the free space that a copy of the data file must leave, normally the reserve. If even the log's part of the
 * reserve is gone, only a smaller data file lets writes resume, so the copy may use half of the remaining space.
 */
export function bytesKeptBesideCopy({ freeBytes, totalBytes }: DiskSpace): number {
  const reserve = reserveOf(totalBytes);
  return freeBytes < reserve.logBytes ? freeBytes / 2 : reserve.bytes;
}
