import { join } from 'node:path';
import { getSystemErrorName } from 'node:util';
import type { Database, RootDatabase } from 'lmdb';
import { isError } from '../../../kernel/realms.ts';
import { loadLmdb } from '../installation.ts';
import { avoidingBindingMutex } from './binding-mutex.ts';
import { requireDescriptors } from './shortage.ts';

/** Maximum number of named databases. All storages of child processes share one. */
const STORAGES_MAX = 64;
/** Maximum number of concurrent read transactions. Each pinned snapshot holds one. */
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
  requireDescriptors(directory);
  const options = {
    path: directory,
    noSubdir: false,
    overlappingSync: false,
    pageSize: PAGE_BYTES,
    maxDbs: STORAGES_MAX,
    maxReaders: READERS_MAX,
    encoding: 'binary',
  } as const;
  try {
    return avoidingBindingMutex(() => loadLmdb().open<Buffer, string>(options));
  } catch (error) {
    throw withNamedCode(error);
  }
}

/** Replaces the numeric code that lmdb-js gives a system error with Node's name for it, such as ENOSPC. */
export function withNamedCode(error: unknown): unknown {
  const code = isError(error) && 'code' in error ? error.code : null;
  if (typeof code !== 'number' || code <= 0 || process.platform === 'win32') return error;
  return Object.assign(error as Error, { code: getSystemErrorName(-code) });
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

/** A storage's database as the writer thread uses it: keys are bytes, and values end with their checksum. */
export type RawDatabase = Database<Uint8Array, Uint8Array>;

export function openRawDatabase(root: RootDatabase<Buffer, string>, storage: string): RawDatabase {
  return root.openDB<Uint8Array, Uint8Array>({
    name: storageDatabaseName(storage),
    encoding: 'binary',
    keyEncoding: 'binary',
  });
}
