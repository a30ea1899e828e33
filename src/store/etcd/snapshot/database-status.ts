import { open } from 'node:fs/promises';
import { crc32c } from '../../../runtimes/host/crc32c.ts';
import { Bbolt } from './bbolt.ts';
import { readStorageVersion } from './schema.ts';

/** What `etcdutl snapshot status` shows about the database itself. */
export interface DatabaseStatus {
  /** The CRC-32C of each bucket's name, keys and values. */
  readonly hash: number;
  readonly totalSize: number;
  /** The storage version, or '' if the file has none. */
  readonly version: string;
}

export async function readDatabaseStatus(file: string): Promise<DatabaseStatus> {
  await using handle = await open(file);
  const database = await Bbolt.open(handle, (await handle.stat()).size);
  let hash = 0;
  for (const bucket of database.buckets) {
    hash = crc32c(Buffer.from(bucket, 'latin1'), hash);
    for await (const leaf of database.leaves(bucket))
      for (const { key, value } of leaf) hash = crc32c(value, crc32c(key, hash));
  }
  return { hash, totalSize: database.bytes, version: (await readStorageVersion(database)) ?? '' };
}
