/**
 * A clean close writes a stamp: a small file with the inode, size and timestamps of the LMDB database file. If they
 * still match at the next start, the check of the database's B-trees is skipped. A missing, torn or outdated stamp only
 * causes that check to run, so the stamp is never synced.
 */

import { type BigIntStats, readFileSync, rmSync, statSync } from 'node:fs';
import { stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { realSleep } from '../time.ts';

const STAMP_FILE = 'clean-close';
/**
 * The stamp file is rewritten until its timestamp is later than the database file's. These attempts, `WRITE_RETRY_MS`
 * apart, outlast one tick of the file system's clock, which is up to 16 ms on common ones.
 */
const WRITE_ATTEMPTS_MAX = 10;
const WRITE_RETRY_MS = 2;

/**
 * Writes the stamp file that marks a database file as cleanly closed. Errors, such as a full disk, are ignored: without
 * a stamp, the next start checks the whole database.
 */
export async function writeStamp(directory: string, dataFile: string): Promise<void> {
  const path = join(directory, STAMP_FILE);
  try {
    const data = await stat(dataFile, { bigint: true });
    for (let attempt = 0; attempt < WRITE_ATTEMPTS_MAX; attempt += 1) {
      await writeFile(path, fingerprint(data), { mode: 0o600 });
      if (isLater(await stat(path, { bigint: true }), data)) return;
      await realSleep(WRITE_RETRY_MS);
    }
  } catch {
    // Safe to ignore: without a stamp, the next start checks the whole database.
  }
}

/**
 * Returns true if the database file is unmodified since a clean close. Removes the stamp, so that the start after a
 * crash checks the file: undetected damage may have caused that crash.
 */
export function consumeStamp(directory: string, dataFile: string): boolean {
  const path = join(directory, STAMP_FILE);
  try {
    const [stamp, data] = [statSync(path, { bigint: true }), statSync(dataFile, { bigint: true })];
    const stamped = readFileSync(path, 'utf8');
    rmSync(path);
    return stamped === fingerprint(data) && isLater(stamp, data);
  } catch {
    return false;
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
