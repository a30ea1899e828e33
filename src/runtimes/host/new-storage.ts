import { mkdir, rm } from 'node:fs/promises';
import { isFullDisk } from './disk.ts';
import type { DurableStorage } from './durable-storage.ts';
import { LmdbEngine } from './lmdb/engine.ts';

/**
 * Creates a node's storage directory offline and calls `fill` to populate it. On failure, the directory is deleted.
 * @param fullDiskError  thrown if the disk is full, where a running node would wait for space
 */
export async function withNewStorages(
  path: string,
  fullDiskError: Error,
  fill: (storageOf: (process: string) => DurableStorage) => Promise<void>,
): Promise<void> {
  await mkdir(path, { mode: 0o700 });
  const full = Promise.withResolvers<never>();
  const engine = LmdbEngine.open(path, (cause) => full.reject(isFullDisk(cause) ? fullDiskError : cause));
  try {
    await Promise.race([fill((process) => engine.storage(process)), full.promise]).finally(() => engine.close());
  } catch (error) {
    await rm(path, { recursive: true });
    throw error;
  }
}
