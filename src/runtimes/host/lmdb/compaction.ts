import { existsSync, readdirSync, rmSync, statSync } from 'node:fs';
import { basename, join } from 'node:path';
import type { Database, RootDatabase } from 'lmdb';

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

export function fileBytesOf(root: RootDatabase<Buffer, string>): number {
  const { lastPageNumber, pageSize } = root.getStats() as DatabaseStats;
  return (lastPageNumber + 1) * pageSize;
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

/** Returns the path of the environment that follows `current`, and its path while it is being written. */
export function nextEnvironment(directory: string, current: string): { copy: string; unfinished: string } {
  const copy = join(directory, String(current === directory ? 1 : Number(basename(current)) + 1));
  return { copy, unfinished: copy + UNFINISHED };
}

export function removeEnvironment(directory: string, environment: string): void {
  for (const file of FILES) rmSync(join(environment, file), { force: true });
  if (environment !== directory) rmSync(environment, { recursive: true, force: true });
}
