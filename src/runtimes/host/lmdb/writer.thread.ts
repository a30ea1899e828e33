/**
 * The worker thread of `LmdbWriter`. It receives the writes of a flush in chunks (slices), and commits them as one LMDB
 * transaction.
 */

import { workerData } from 'node:worker_threads';
import type { Database } from 'lmdb';
import { errorMessage } from '../../../kernel/realms.ts';
import { runBeforeExit, type ThreadData } from '../thread.ts';
import { openEnvironment, PREFIX_BYTES, SHARED, storageDatabaseName } from './environment.ts';
import { withSafeSplits } from './large-pages.ts';
import { breakPages } from './pages.ts';
import { transact } from './transaction.ts';
import { unpackWrites, type WriterInput, type WriterOutput } from './writes.ts';

const ERASED_AT_ONCE = 4096;
const { port, data: directory }: ThreadData<string> = workerData;
const root = runBeforeExit(() => openEnvironment(directory));
const databases = new Map<string, Database<Uint8Array, Uint8Array>>();
const pendingSlices = new Map<string, Uint8Array[]>();

port.on('message', (input: WriterInput) => {
  switch (input.type) {
    case 'slice':
      slicesOf(input.storage).push(input.bytes);
      break;
    case 'commit':
      port.postMessage(runAndReply(() => runBeforeExit(() => commit(input.storage))));
      break;
    case 'close':
      void root.close().then(() => process.exit()); // ends this thread only
      break;
    default:
      input satisfies never;
  }
});

function slicesOf(storage: string): Uint8Array[] {
  const slices = pendingSlices.get(storage) ?? [];
  pendingSlices.set(storage, slices);
  return slices;
}

/**
 * Commits the chunks of writes received for a storage. They are durable on return: LMDB syncs the data, and then the
 * meta page.
 */
function commit(storage: string): void {
  const database = databaseOf(storage);
  transact(root, beginFreeList);
  transact(root, () => {
    const { pageSize } = root.getStats() as { pageSize: number };
    const rows = withSafeSplits(database, pageSize);
    for (const slice of slicesOf(storage)) {
      const writes = unpackWrites(slice);
      breakPages(rows, writes);
      for (const { key, value } of writes) {
        if (value !== null) rows.putSync(key, value);
        else if (storage === SHARED && key.length === PREFIX_BYTES) erase(database, key);
        else rows.removeSync(key);
      }
    }
  });
  // Free the buffers now. This thread rarely collects garbage, and would retain the memory of several flushes.
  for (const { buffer } of slicesOf(storage)) if (buffer instanceof ArrayBuffer) buffer.transfer(0);
  pendingSlices.delete(storage);
}

/**
 * Deletes all keys of a child process's storage, which share the prefix `start`. The main thread requests this by
 * sending a deletion whose key is the prefix alone.
 */
function erase(database: Database<Uint8Array, Uint8Array>, start: Uint8Array): void {
  const end = Buffer.from(start);
  end.writeUInt32BE(end.readUInt32BE() + 1);
  for (;;) {
    const keys = Array.from(database.getKeys({ start, end, limit: ERASED_AT_ONCE }), (key) => Buffer.from(key));
    if (keys.length === 0) return;
    for (const key of keys) database.removeSync(key);
  }
}

/**
 * Works around a bug in lmdb 3.5.9: a compacted copy has no free list, and a commit that creates the list while freeing
 * hundreds of pages fails or aborts the process. This small commit creates the list by freeing a single page.
 */
function beginFreeList(): void {
  const { free } = root.getStats() as { free: { entryCount: number } };
  if (free.entryCount === 0) root.putSync('freeList', Buffer.alloc(1));
}

function runAndReply(work: () => void): WriterOutput {
  try {
    work();
    return { type: 'committed' };
  } catch (error) {
    return { type: 'failed', reason: errorMessage(error) };
  }
}

function databaseOf(storage: string): Database<Uint8Array, Uint8Array> {
  let database = databases.get(storage);
  if (database === undefined) {
    database = root.openDB<Uint8Array, Uint8Array>({
      name: storageDatabaseName(storage),
      encoding: 'binary',
      keyEncoding: 'binary',
    });
    databases.set(storage, database);
  }
  return database;
}
