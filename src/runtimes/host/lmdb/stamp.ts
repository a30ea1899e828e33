/**
 * A stamp is a small file with the inode, size and timestamps of the LMDB database file. If they still match at the next
 * start, nothing else has written to that file.
 *
 *     clean-close   written by a clean close. The next start does not check the B-trees, and neither does 0.7's
 *     last-flush    written by each start and each flush. The next start checks them in the background
 *
 * A missing, torn or outdated stamp only makes the start check the trees before it goes on. So a stamp is never synced,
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

export type StampName = 'clean-close' | 'last-flush';

export interface Stamp {
  /** How many starts in a row have begun a check of this file in the background, and have not finished it. */
  readonly unfinishedChecks: number;
}

/** The line that follows the fingerprint, unless its number would be 0. */
const UNFINISHED_LINE = /^unfinished checks (\d+)\n$/;
/**
 * The stamp file is rewritten until its timestamp is later than the database file's. These attempts, `WRITE_RETRY_MS`
 * apart, outlast one tick of the file system's clock, which is up to 16 ms on common ones.
 */
const WRITE_ATTEMPTS_MAX = 20;
const WRITE_RETRY_MS = 1;

/** Stamps the database file as it is now, and returns whether it could. Blocks until the next tick if the file is new. */
export function writeStamp(directory: string, name: StampName, dataFile: string, unfinishedChecks = 0): boolean {
  let stamp: number | null = null;
  try {
    const data = statSync(dataFile, { bigint: true });
    const text = fingerprint(data) + (unfinishedChecks === 0 ? '' : `unfinished checks ${unfinishedChecks}\n`);
    // Overwritten in place, because ext4 writes a file to the disk at once after it was emptied.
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

/** Removes a stamp. Returns it if the database file is unmodified since it was written, or else null. */
export function consumeStamp(directory: string, name: StampName, dataFile: string): Stamp | null {
  const stamp = readStamp(join(directory, name), dataFile);
  return removeStamp(directory, name) ? stamp : null;
}

/** Returns whether it has removed the stamp. */
export function removeStamp(directory: string, name: StampName): boolean {
  try {
    unlinkSync(join(directory, name));
    return true;
  } catch {
    return false;
  }
}

function readStamp(path: string, dataFile: string): Stamp | null {
  try {
    const [stamp, data] = [statSync(path, { bigint: true }), statSync(dataFile, { bigint: true })];
    const [text, expected] = [readFileSync(path, 'utf8'), fingerprint(data)];
    if (!text.startsWith(expected) || !isLater(stamp, data)) return null;
    if (text === expected) return { unfinishedChecks: 0 };
    const count = UNFINISHED_LINE.exec(text.slice(expected.length))?.[1];
    return count === undefined ? null : { unfinishedChecks: Number(count) };
  } catch {
    return null;
  }
}

/**
 * Returns text that changes whenever the file is modified. It includes the ctime, which every write updates and no
 * program can set back.
 */
function fingerprint({ ino, size, mtimeNs, ctimeNs }: BigIntStats): string {
  return `inode ${ino}, size ${size}, mtime ${mtimeNs}, ctime ${ctimeNs}\n`;
}

/**
 * Returns whether the stamp file was written in a later clock tick than the database file. Otherwise the stamp proves
 * nothing, because another write in the same tick would leave the database's ctime unchanged (the "racy Git" problem).
 */
function isLater(stamp: BigIntStats, data: BigIntStats): boolean {
  return stamp.mtimeNs > data.ctimeNs;
}
