/**
 * Copies an LMDB environment without its free pages, on the writer thread. lmdb-js can make such a copy only in Node's
 * thread pool, so the rows are appended to a new environment one by one.
 */
import { closeSync, fsyncSync, mkdirSync, openSync, rmSync } from 'node:fs';
import type { RootDatabase } from 'lmdb';
import type { DirectoryGuard } from '../directory/guard.ts';
import { syncDirectoryNow } from '../disk.ts';
import { runBeforeExit } from '../thread.ts';
import { dataFileOf, openEnvironment, openRawDatabase, type RawDatabase, storagesIn } from './environment.ts';
import { transact } from './transaction.ts';
import { DataFileFault } from './tree-check.ts';

/** LMDB keeps the pages of a transaction in memory, and an exit waits for it. */
const TRANSACTION_BYTES = 4 * 1024 * 1024;
const ROW_OVERHEAD_BYTES = 10;

/** Writes a durable copy into the new directory `path`. Nothing may write to the original meanwhile. */
export async function copyEnvironment(
  original: RootDatabase<Buffer, string>,
  path: string,
  guard: DirectoryGuard,
): Promise<void> {
  const { pageSize } = original.getStats() as { pageSize: number };
  const copy = runBeforeExit(() => {
    guard.check();
    rmSync(path, { recursive: true, force: true });
    mkdirSync(path, { mode: 0o700 });
    return openEnvironment(path, { pageSize, noSync: true });
  });
  try {
    for (const storage of storagesIn(original)) {
      const [from, to] = runBeforeExit(() => [openRawDatabase(original, storage), openRawDatabase(copy, storage)]);
      copyRows(from, to, copy);
    }
  } finally {
    await copy.close();
  }
  syncFile(dataFileOf(path));
  syncDirectoryNow(path);
}

/** Copies the rows with their checksums, so that a damaged value stays recognizable. */
function copyRows(from: RawDatabase, to: RawDatabase, copy: RootDatabase<Buffer, string>): void {
  const rows = from.getRange()[Symbol.iterator]();
  let isDone = false;
  const appendSome = (): void => {
    for (let bytes = 0; bytes < TRANSACTION_BYTES; ) {
      const row = rows.next();
      isDone = row.done === true;
      if (row.done) return;
      const { key, value } = row.value;
      to.putSync(key, value, { append: true });
      bytes += ROW_OVERHEAD_BYTES + key.length + value.length;
    }
  };
  try {
    while (!isDone) runBeforeExit(() => transact(copy, appendSome));
  } finally {
    rows.return?.();
  }
  // LMDB skips a row that is appended out of order.
  const [copied, expected] = [countRows(to), countRows(from)];
  if (copied !== expected) throw new DataFileFault(`only ${copied} of ${expected} rows are in order`);
}

function countRows(database: RawDatabase): number {
  return (database.getStats() as { entryCount: number }).entryCount;
}

function syncFile(path: string): void {
  const file = openSync(path, 'r+');
  try {
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
}
