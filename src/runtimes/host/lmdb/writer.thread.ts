/**
 * The worker thread of `LmdbWriter`. It receives the writes of a flush in chunks (slices), and commits them as one LMDB
 * transaction. It also does the slow steps of a compaction. All its file operations block, and none uses Node's thread
 * pool.
 */

import { statfsSync, statSync } from 'node:fs';
import { workerData } from 'node:worker_threads';
import type { RootDatabase } from 'lmdb';
import { errorMessage, isError } from '../../../kernel/realms.ts';
import { formatBytes } from '../../../kernel/size.ts';
import { DirectoryGuard } from '../directory/guard.ts';
import { FLUSH_BASE_BYTES, FLUSH_SPACE_PER_BYTE, spaceOf, syncDirectoryNow } from '../disk.ts';
import { bytesKeptBesideCopy, reserveOf } from '../disk-reserve.ts';
import { loadLmdb } from '../installation.ts';
import { runBeforeExit, stopIfExiting, type ThreadData } from '../thread.ts';
import { isDamage } from './check.ts';
import { removeEnvironment } from './compaction.ts';
import { copyEnvironment } from './copy.ts';
import {
  dataFileOf,
  lockFileOf,
  openEnvironment,
  openRawDatabase,
  PAGE_BYTES,
  PREFIX_BYTES,
  type RawDatabase,
  SHARED,
  withNamedCode,
} from './environment.ts';
import { type RowWriter, withSafeSplits } from './large-pages.ts';
import { breakPages } from './pages.ts';
import { Readahead, ReadPattern } from './readahead.ts';
import { writeStamp } from './stamp.ts';
import type {
  CommitRequest,
  CopyRequest,
  WriterData,
  WriterInput,
  WriterOutput,
  WriterRequest,
} from './writer-messages.ts';
import { unpackWrites } from './writes.ts';

const ERASED_AT_ONCE = 4096;
/**
 * If a commit fails with less free disk space than this, the disk is assumed to be full. LMDB itself may report only
 * that a write failed.
 */
const FULL_BELOW_BYTES = 64 * 1024 * 1024;

interface OpenEnvironment {
  readonly root: RootDatabase<Buffer, string>;
  readonly databases: Map<string, RawDatabase>;
}

const { port, data }: ThreadData<WriterData> = workerData;
const { directory } = data;
const guard = new DirectoryGuard(data.guard);
const environments = new Map<string, OpenEnvironment>();
const pendingSlices = new Map<string, Uint8Array[]>();
const readahead = new Readahead();
const removals = new ReadPattern(readahead, 'scans');
let lastRequest: Promise<void> = Promise.resolve();

loadLmdb(); // a failed load cannot be retried in the same thread, so let the failure end the thread
guard.join();

port.on('message', (input: WriterInput) => {
  if (input.type === 'slice') slicesOf(input.storage).push(input.bytes);
  else if (input.type === 'close') lastRequest = lastRequest.then(closeAndExit);
  else lastRequest = lastRequest.then(async () => port.postMessage(await replyTo(input)));
});

async function replyTo(request: WriterRequest): Promise<WriterOutput> {
  try {
    await handle(request);
    return { type: 'done' };
  } catch (thrown) {
    const error = withNamedCode(thrown);
    const code = isError(error) && 'code' in error ? error.code : undefined;
    return { type: 'failed', reason: errorMessage(error), code, isDamage: isDamage(error) };
  }
}

async function handle(request: WriterRequest): Promise<void> {
  switch (request.type) {
    case 'commit':
      return runBeforeExit(() => {
        const environment = environmentAt(request.environment);
        readahead.mapping = request.oversized;
        try {
          commitIfRoom(environment, request);
        } finally {
          // Stamp even after a failure, because an aborted transaction may have written to free pages.
          stamp(request.environment);
        }
      });
    case 'copy':
      return copyIfRoom(request);
    case 'confirm':
      guard.check();
      syncDirectoryNow(directory);
      return stamp(request.environment);
    case 'remove':
      await environments.get(request.environment)?.root.close();
      environments.delete(request.environment);
      guard.check();
      return removeEnvironment(directory, request.environment);
    case 'ping':
      return;
    default:
      return request satisfies never;
  }
}

async function closeAndExit(): Promise<void> {
  for (const { root } of environments.values()) await root.close();
  guard.leave();
  process.exit(); // ends this thread only
}

/**
 * Returns the open environment at a path. Checks the guard even if it is already open, because another store may have
 * been copied over its files.
 */
function environmentAt(path: string): OpenEnvironment {
  guard.check();
  statSync(dataFileOf(path)); // throw if the file was deleted: the flush would be lost, and the log truncated anyway
  let environment = environments.get(path);
  if (environment === undefined) {
    // Throw if the lock file was deleted: LMDB would create a new one, which the engine's readers do not use.
    statSync(lockFileOf(path));
    environment = { root: openEnvironment(path), databases: new Map() };
    environments.set(path, environment);
  }
  return environment;
}

function stamp(environment: string): void {
  if (data.stamp !== null && guard.isOwn()) writeStamp(directory, data.stamp, dataFileOf(environment));
}

function slicesOf(storage: string): Uint8Array[] {
  const slices = pendingSlices.get(storage) ?? [];
  pendingSlices.set(storage, slices);
  return slices;
}

/**
 * Commits if there is enough free space. A commit that ran out of space would consume the space that the write-ahead
 * log needs.
 */
function commitIfRoom(environment: OpenEnvironment, { storage, reusableBytes }: CommitRequest): void {
  const neededBytes = slicesOf(storage).reduce(
    (sum, { length }) => sum + FLUSH_SPACE_PER_BYTE * length,
    FLUSH_BASE_BYTES,
  );
  if (freeBytes() + reusableBytes >= neededBytes) {
    try {
      commit(environment, storage);
      return;
    } catch (error) {
      stopIfExiting();
      if (freeBytes() >= FULL_BELOW_BYTES) throw error;
    }
  }
  throw noSpaceError(`the disk of "${directory}" is full: a flush needs ${neededBytes} bytes of free space`);
}

/**
 * Writes a compacted copy, rechecking the free space throughout, because other programs or other members' copies may
 * consume it.
 */
function copyIfRoom({ environment, into, bytes }: CopyRequest): Promise<void> {
  const { root } = runBeforeExit(() => environmentAt(environment));
  const keptBytes = bytesKeptBesideCopy(spaceOf(statfsSync(directory)));
  return copyEnvironment(root, { from: environment, to: into }, guard, (copiedBytes) => {
    const availableBytes = freeBytes() + copiedBytes;
    if (Math.max(bytes, copiedBytes) + keptBytes <= availableBytes) return;
    throw noSpaceError(describeCopyShortage(bytes, availableBytes));
  });
}

function describeCopyShortage(copyBytes: number, availableBytes: number): string {
  const reserve = reserveOf(spaceOf(statfsSync(directory)).totalBytes);
  return (
    `a copy of the data file needs ${formatBytes(copyBytes)} beside a reserve of ${formatBytes(reserve.bytes)}, but the ` +
    `disk has ${formatBytes(availableBytes)} free: free some disk space, or delete keys and compact`
  );
}

function noSpaceError(message: string): Error {
  return Object.assign(new Error(message), { code: 'ENOSPC' });
}

function freeBytes(): number {
  return spaceOf(statfsSync(directory)).freeBytes;
}

/**
 * Commits the chunks of writes received for a storage. They are durable on return: LMDB syncs the data, and then the
 * meta page. If the commit fails, they are kept for a retry.
 */
function commit({ root, databases }: OpenEnvironment, storage: string): void {
  const database = databases.get(storage) ?? openRawDatabase(root, storage);
  databases.set(storage, database);
  root.transactionSync(() => {
    const { pageSize } = root.getStats() as { pageSize: number };
    const rows = withSafeSplits(database, pageSize);
    for (const slice of slicesOf(storage)) {
      const writes = unpackWrites(slice);
      breakPages(rows, writes);
      for (const { key, value } of writes) {
        stopIfExiting();
        if (value !== null) put(rows, key, value);
        else if (storage === SHARED && key.length === PREFIX_BYTES) erase(database, key);
        else remove(rows, key);
      }
    }
    readahead.set(false); // turn readahead off before the sync, which may take long
  });
  // Free the buffers now. This thread rarely collects garbage, and would retain the memory of several flushes.
  for (const { buffer } of slicesOf(storage)) if (buffer instanceof ArrayBuffer) buffer.transfer(0);
  pendingSlices.delete(storage);
}

function put(rows: RowWriter, key: Uint8Array, value: Uint8Array): void {
  readahead.set(false);
  rows.putSync(key, value);
}

/**
 * Deletes a row. LMDB reads the first page of each value that it deletes, so a long run of deletions uses readahead.
 */
function remove(rows: RowWriter, key: Uint8Array): void {
  if (readahead.mapping === null) return void rows.removeSync(key);
  removals.beforeRead(Buffer.from(key).toString('latin1'));
  rows.removeSync(key);
  removals.afterRead(PAGE_BYTES);
}

/**
 * Deletes all keys of a child process's storage, which share the prefix `start`. The main thread requests this by
 * sending a deletion whose key is the prefix alone.
 */
function erase(database: RawDatabase, start: Uint8Array): void {
  const end = Buffer.from(start);
  end.writeUInt32BE(end.readUInt32BE() + 1);
  for (;;) {
    const keys = Array.from(database.getKeys({ start, end, limit: ERASED_AT_ONCE }), (key) => Buffer.from(key));
    if (keys.length === 0) return;
    for (const key of keys) {
      stopIfExiting();
      remove(database, key);
    }
  }
}
