import { join } from 'node:path';
import type { RootDatabase } from 'lmdb';
import { loadLmdb } from '../installation.ts';

/** Maximum number of named databases. All storages of child processes share one. */
const STORAGES_MAX = 64;
/** Each pinned snapshot holds a read transaction. */
export const READERS_MAX = 8192;
/** The page size of new files. LMDB's default is the system's, but it cannot always split larger pages: see large-pages.ts. */
export const PAGE_BYTES = 4096;

/**
 * Opens the LMDB environment of a node: one file with a named database per storage. Threads that open the same path
 * share it.
 *
 * `overlappingSync: false` makes a commit durable when it returns: LMDB syncs the data and then the meta page. With
 * lmdb-js's default, a commit returns before its sync.
 */
export function openEnvironment(directory: string): RootDatabase<Buffer, string> {
  return loadLmdb().open<Buffer, string>({
    path: directory,
    noSubdir: false,
    overlappingSync: false,
    pageSize: PAGE_BYTES,
    maxDbs: STORAGES_MAX,
    maxReaders: READERS_MAX,
    encoding: 'binary',
  });
}

/**
 * Name of the database that all child process storages share, each with its number as a key prefix. Every named
 * database adds cost to every transaction, and creating one would block on the disk.
 */
export const SHARED = '#';
export const PREFIX_BYTES = 4;

export function dataFileOf(environment: string): string {
  return join(environment, 'data.mdb');
}

export function lockFileOf(environment: string): string {
  return join(environment, 'lock.mdb');
}

export function storageDatabaseName(storage: string): string {
  return `storage/${storage}`;
}
