import { closeSync, existsSync, fsyncSync, openSync, readdirSync, rmSync, statSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Database, RootDatabase } from 'lmdb';
import { localDisk, syncDirectory } from '../disk.ts';
import { renameSync } from '../rename.ts';

/**
 * Shrinks the storage by copying the LMDB environment, whose file never shrinks in place.
 *
 * The first environment is in the storage directory itself. Each compaction writes a copy to a temporary subdirectory,
 * syncs it, and renames it to the next number. The highest number is the current environment, so the rename is the
 * commit point.
 *
 *     storage/data.mdb  →  storage/1/data.mdb  →  storage/2/data.mdb
 */
const FILES = ['data.mdb', 'lock.mdb'];
const UNFINISHED = '.unfinished';

/** Files with fewer pages are not compacted automatically. */
const PAGES_MIN = 4096;
const USED_SHARE_MAX = 1 / 3;

interface DatabaseStats {
  readonly treeBranchPageCount: number;
  readonly treeLeafPageCount: number;
  readonly overflowPages: number;
  readonly lastPageNumber: number;
  readonly pageSize: number;
}

/** Returns the path of the current environment, and deletes older or unfinished ones left by a crash. */
export function currentEnvironment(directory: string): string {
  const names = namesOfCopies(directory);
  const current = Math.max(0, ...names.filter((name) => !name.endsWith(UNFINISHED)).map(Number));
  const old = names.filter((name) => name !== String(current));
  for (const name of current === 0 ? old : [...old, ...FILES])
    rmSync(join(directory, name), { recursive: true, force: true });
  return current === 0 ? directory : join(directory, String(current));
}

/** Returns the paths that may hold an environment in use. Unlike `currentEnvironment`, it deletes nothing. */
export function allEnvironments(directory: string): string[] {
  if (!statSync(directory, { throwIfNoEntry: false })?.isDirectory()) return [];
  const finished = namesOfCopies(directory).filter((name) => !name.endsWith(UNFINISHED));
  return [directory, ...finished.map((name) => join(directory, name))];
}

function namesOfCopies(directory: string): string[] {
  return existsSync(directory) ? readdirSync(directory).filter((name) => /^\d+(\.|$)/.test(name)) : [];
}

/** Returns the size of the file's free pages, and whether they are most of a file that is worth compacting. */
export function measureFreePages(
  root: RootDatabase<Buffer, string>,
  databases: readonly Database<Buffer, string>[],
): { readonly bytes: number; readonly isMostlyFree: boolean } {
  root.resetReadTxn(); // otherwise the statistics may predate the last commit
  const { lastPageNumber, pageSize } = root.getStats() as DatabaseStats;
  const used = databases.reduce((sum, database) => {
    const { treeBranchPageCount, treeLeafPageCount, overflowPages } = database.getStats() as DatabaseStats;
    return sum + treeBranchPageCount + treeLeafPageCount + overflowPages;
  }, 0);
  return {
    bytes: Math.max(0, lastPageNumber - used) * pageSize,
    isMostlyFree: lastPageNumber >= PAGES_MIN && used < lastPageNumber * USED_SHARE_MAX,
  };
}

/**
 * Writes a copy of an LMDB environment without its free pages. If `isWanted` then returns true, renames the copy to
 * make it the current environment, and calls `use` with its path. Otherwise deletes the copy.
 */
export async function copyCompacted(
  root: RootDatabase<Buffer, string>,
  directory: string,
  isWanted: () => boolean,
  use: (copy: string) => Promise<void>,
): Promise<void> {
  const numbers = readdirSync(directory).map(Number).filter(Number.isInteger);
  const copy = join(directory, String(Math.max(0, ...numbers) + 1));
  const unfinished = copy + UNFINISHED;
  try {
    await mkdir(unfinished, { mode: 0o700 });
    await root.backup(unfinished, true);
    await localDisk.sync(join(unfinished, 'data.mdb'));
    await syncDirectory(unfinished);
    if (!isWanted()) return;
    // There must be no await between `isWanted` and `use`. A process could otherwise pin a snapshot of the old
    // environment, and lose it in the switch to the copy.
    renameSync(unfinished, copy);
    syncDirectoryNow(directory);
    await use(copy);
  } finally {
    await rm(unfinished, { recursive: true, force: true });
  }
}

export async function removeEnvironment(environment: string): Promise<void> {
  for (const file of FILES) await rm(join(environment, file), { force: true });
  if (/[\\/]\d+$/.test(environment)) await rm(environment, { recursive: true, force: true });
}

export function syncDirectoryNow(directory: string): void {
  if (process.platform === 'win32') return; // Windows cannot open a directory
  const handle = openSync(directory, 'r');
  try {
    fsyncSync(handle);
  } finally {
    closeSync(handle);
  }
}
