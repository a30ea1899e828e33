/**
 * Answers a batch of gets (`router/get-batches.ts`) in one step. It leaves out every key that would hold up the others: one
 * that is locked, large, damaged, beyond one page, or behind a wait for the disk. That key's own query then waits for the
 * lock, or starts the repair.
 */
import { hasWaitedForDisk } from '../../../kernel/disk-waits.ts';
import { DamagedRowError } from '../../../kernel/storage/storage.ts';
import { toByteString } from '../../api/byte-string.ts';
import { NO_BYTES } from '../../api/wire.ts';
import type { GetsQuery, QueryReplies } from '../messages.ts';
import { singleKeySpan } from '../txn/read-write-set.ts';
import type { GroupMachine } from './machine.ts';

export function readGets({ keys, revision, bytesMax }: GetsQuery, machine: GroupMachine): QueryReplies['gets'] {
  if (revision < machine.compaction.revision) return 'compacted';
  const { pageRowsMax, rangePageBytesMax } = machine.shardingLimits;
  let bytesLeft = rangePageBytesMax;
  return keys.map((key, index) => {
    if (index >= pageRowsMax || bytesLeft <= 0) return 'long';
    if (index > 0 && hasWaitedForDisk()) return null;
    const rowBytesMax = Math.min(bytesMax, bytesLeft);
    const row = tryReadRow(toByteString(key), revision, rowBytesMax, machine);
    if (row === null || row === 'long') return row;
    // also charged for a row that turns out too large, which was read because the index did not know its size
    bytesLeft -= row.length;
    return row.length > rowBytesMax ? 'long' : row;
  });
}

/** Returns no bytes for an absent key, null if it is locked or damaged, and `'long'` if it is known to exceed `bytesMax`. */
function tryReadRow(
  key: string,
  revision: number,
  bytesMax: number,
  { participant, versions }: GroupMachine,
): Uint8Array | 'long' | null {
  const hasLocks = participant.lowestPrepared <= revision;
  if (hasLocks && participant.mayChange([{ span: singleKeySpan(key), isExclusive: false }], revision)) return null;
  try {
    const version = versions.index.find(key, revision);
    if (version === undefined) return NO_BYTES;
    return (version.rowBytes ?? 0) > bytesMax ? 'long' : versions.readEncoded(version);
  } catch (error) {
    if (error instanceof DamagedRowError) return null;
    throw error;
  }
}
