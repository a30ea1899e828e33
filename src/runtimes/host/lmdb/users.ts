/**
 * Finds out whether a storage is open, from the file lock that LMDB holds on `lock.mdb` while it is. The operating
 * system releases that lock when its process ends, in whichever namespace it runs.
 *
 * Node cannot test a file lock, but LMDB does so when it opens an environment: if it gets the lock exclusively, it
 * resets its count of reader slots. Otherwise the count never decreases, and every user of a storage has had a reader.
 */
import { statSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import { isOutOfDescriptors } from '../disk.ts';
import { loadLmdb } from '../installation.ts';
import { checkLockFile, hasValidHeader } from './check.ts';
import { allEnvironments } from './compaction.ts';
import { dataFileOf, lockFileOf, READERS_MAX } from './environment.ts';
import { requireDescriptors } from './shortage.ts';

/**
 * lmdb-js's binding of an environment. Its `open` function cannot be used, because it starts a transaction. That waits
 * for a suspended writer, or fails if the other process has the same pid in another namespace.
 */
interface NativeEnvironment {
  open(options: { path: string; maxReaders: number; keyBytes: Uint8Array }, flags: number, bindingFlags: number): void;
  info(): { readonly numReaders: number };
  close(): void;
}

const MDB_RDONLY = 0x20000;
const STORAGE = 'storage';

/** Returns whether any process, including this one, has the storage of a data directory open. Changes no data. */
export function isStorageOpen(dataDirectory: string): boolean {
  return environmentsOf(dataDirectory).some((path) => {
    const { atimeMs, mtimeMs } = statSync(lockFileOf(path));
    if (readerSlotsOf(path) > 0) return true;
    try {
      // Restore the timestamps, so that `wasStorageOpenedSince` does not count this probe.
      utimesSync(lockFileOf(path), atimeMs / 1000, mtimeMs / 1000);
    } catch {
      // Only the file's owner may set its times.
    }
    return false;
  });
}

function readerSlotsOf(path: string): number {
  const { Env }: { Env: new () => NativeEnvironment } = Reflect.get(loadLmdb(), 'nativeAddon');
  requireDescriptors(path);
  const environment = new Env();
  environment.open({ path, maxReaders: READERS_MAX, keyBytes: Buffer.alloc(1) }, MDB_RDONLY, 0);
  try {
    return environment.info().numReaders;
  } finally {
    environment.close();
  }
}

/** Returns whether the storage of a data directory was opened at or after this time of its file system. */
export function wasStorageOpenedSince(dataDirectory: string, timeMs: number): boolean {
  return allEnvironments(join(dataDirectory, STORAGE)).some(
    (path) => (statSync(lockFileOf(path), { throwIfNoEntry: false })?.mtimeMs ?? Number.NEGATIVE_INFINITY) >= timeMs,
  );
}

/**
 * Lists the environments that LMDB can open safely. The others cannot be in use, and opening the storage reports their
 * damage.
 */
function environmentsOf(dataDirectory: string): string[] {
  return allEnvironments(join(dataDirectory, STORAGE)).filter((path) => {
    try {
      checkLockFile(lockFileOf(path));
      return statSync(lockFileOf(path)).size > 0 && hasValidHeader(dataFileOf(path));
    } catch (error) {
      if (isOutOfDescriptors(error)) throw error;
      return false;
    }
  });
}
