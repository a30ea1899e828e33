/**
 * A stamp is a small file with the inode, size and timestamps of the LMDB database file. If they still match at the next
 * start, nothing else has written to that file.
 *
 *     clean-close   written by a clean close. Releases since 0.7 write and accept the same text
 *     last-flush    written by a start and its flushes. A second line names the machine's boot, which 0.8 refuses
 *
 * A missing, torn or outdated stamp only makes the start check the trees (integrity.ts). So a stamp is never synced,
 * and a failure to write one is ignored. The caller checks the directory's guard.
 */

import {
  type BigIntStats,
  closeSync,
  constants,
  fstatSync,
  ftruncateSync,
  openSync,
  readFileSync,
  statSync,
  unlinkSync,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';

export interface Stamp {
  readonly name: 'clean-close' | 'last-flush';
  /** The text that follows the fingerprint. */
  readonly suffix: string;
}

export const CLEAN_CLOSE: Stamp = { name: 'clean-close', suffix: '' };

/**
 * Returns the last-flush stamp. It is valid only within one boot, because a power failure can damage the file without
 * changing its timestamps.
 */
export function lastFlushStamp(boot: string): Stamp {
  return { name: 'last-flush', suffix: `boot ${boot}\n` };
}

/**
 * The stamp file is rewritten until its timestamp is later than the database file's. These attempts, `WRITE_RETRY_MS`
 * apart, outlast one tick of the file system's clock, which is up to 16 ms on common ones.
 */
const WRITE_ATTEMPTS_MAX = 20;
const WRITE_RETRY_MS = 1;

/**
 * Writes a stamp for the database file's current state, and returns whether that succeeded. Blocks until the next clock
 * tick if the file was just modified.
 */
export function writeStamp(directory: string, { name, suffix }: Stamp, dataFile: string): boolean {
  let stamp: number | null = null;
  try {
    const data = statSync(dataFile, { bigint: true });
    const text = fingerprint(data) + suffix;
    // Overwrite in place, because ext4 immediately flushes a file that was truncated and rewritten.
    stamp = openSync(join(directory, name), constants.O_WRONLY | constants.O_CREAT, 0o600);
    for (let attempt = 0; attempt < WRITE_ATTEMPTS_MAX; attempt += 1) {
      ftruncateSync(stamp, writeSync(stamp, text, 0));
      if (isLater(fstatSync(stamp, { bigint: true }), data)) return true;
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, WRITE_RETRY_MS);
    }
    return false;
  } catch {
    return false;
  } finally {
    if (stamp !== null) closeSync(stamp);
  }
}

/** Removes a stamp, and returns whether the database file is unmodified since it was written. */
export function consumeStamp(directory: string, stamp: Stamp, dataFile: string): boolean {
  const isValid = matchesStamp(directory, stamp, dataFile);
  return removeStamp(directory, stamp) && isValid;
}

/** Deletes a stamp, and returns whether that succeeded. */
export function removeStamp(directory: string, { name }: Stamp): boolean {
  try {
    unlinkSync(join(directory, name));
    return true;
  } catch {
    return false;
  }
}

/** Returns whether the database file is unmodified since the stamp was written. */
export function matchesStamp(directory: string, { name, suffix }: Stamp, dataFile: string): boolean {
  const path = join(directory, name);
  try {
    const [stamp, data] = [statSync(path, { bigint: true }), statSync(dataFile, { bigint: true })];
    return readFileSync(path, 'utf8') === fingerprint(data) + suffix && isLater(stamp, data);
  } catch {
    return false;
  }
}

/**
 * Returns text that changes whenever the file is modified. It includes the ctime, which every write updates and no
 * program can set back. On Deno, a program that restores the mtime within the same second goes unnoticed.
 */
function fingerprint({ ino, size, mtimeNs, ctimeNs }: BigIntStats): string {
  return `inode ${ino}, size ${size}, mtime ${mtimeNs}, ctime ${ctimeNs}\n`;
}

/**
 * Returns whether the stamp file was written in a later clock tick than the database file. Otherwise the stamp proves
 * nothing, because another write in the same tick would leave the database's ctime unchanged (the "racy Git" problem).
 * On Deno the ctime is in whole seconds, so only the mtime shows the tick.
 */
function isLater(stamp: BigIntStats, data: BigIntStats): boolean {
  return stamp.mtimeNs > data.ctimeNs && stamp.mtimeNs > data.mtimeNs;
}
