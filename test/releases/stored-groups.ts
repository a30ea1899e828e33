import { join } from 'node:path';
import { open } from 'lmdb';
import { decode } from '../../src/exports/kernel.ts';

const CHECKSUM_BYTES = 4;

/** A group's progress in a split or merge, and its number of prepared but uncommitted transactions. */
export interface StoredGroup {
  readonly from: string;
  readonly phase: string;
  readonly prepared: number;
}

/** Reads the groups from the database file of a stopped member of format 6 or later, without the store's own readers. */
export async function storedGroups(directory: string): Promise<StoredGroup[]> {
  const root = open({ path: join(directory, 'storage'), noSubdir: false, readOnly: true, maxDbs: 64 });
  try {
    const rows = root.openDB('storage/#', { encoding: 'binary', keyEncoding: 'binary' }).getRange();
    return Array.from(rows)
      .filter(({ key }) => key.subarray(4).toString() === 'gparts')
      .map(({ value }) => {
        const [, { shard, phase }, { prepared }] = decode(Uint8Array.from(value.subarray(0, -CHECKSUM_BYTES)));
        return { from: shard.from, phase, prepared: prepared.size };
      });
  } finally {
    await root.close();
  }
}
