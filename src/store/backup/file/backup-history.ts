/**
 * Determines how much history a backup file has. The backup of a sharded store has only the latest version of each key.
 */
import { compareBytes } from '../../api/byte-string.ts';
import { CompactionProgress } from '../../api/command_pb.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { COMPACTION } from '../../machine/mvcc/compaction.ts';
import { ROWS, rowAfter, rowKey, rowPosition } from '../../machine/mvcc/row.ts';
import { EMPTY_REVISION } from '../../machine/mvcc/versions.ts';
import { type Backup, readPages } from './backup-file.ts';
import { isNoHistoryMark } from './no-history-mark.ts';
import { explainMalformedRow } from './restore-source.ts';

/**
 * Returns the oldest revision that a backup can be restored to, or null if it has no history.
 *
 * Releases up to 0.7 did not mark the backup of a sharded store as having no history. Such a backup records no
 * compaction, even one from before the store was sharded. Neither does the backup of a single group that has never
 * compacted, but that backup has every row since the first.
 */
export async function findOldestRevision(backup: Backup): Promise<number | null> {
  try {
    for await (const page of readPages(backup)) {
      const [, row] = page.find(([key]) => key === COMPACTION) ?? [];
      if (row === undefined) continue;
      return isNoHistoryMark(row) ? null : Math.max(EMPTY_REVISION, CompactionProgress.decode(row).revision);
    }
    return (await hasEveryRow(backup)) ? EMPTY_REVISION : null;
  } catch (error) {
    throw explainMalformedRow(error, backup.file);
  }
}

/**
 * Returns whether a backup has the full history: its version rows come first, skip no position, and include the version
 * that the first overwrite replaced.
 */
async function hasEveryRow(backup: Backup): Promise<boolean> {
  let last = rowKey(EMPTY_REVISION, 0);
  let isPastRows = false;
  let firstChange: KeyValue | null = null;
  for await (const page of readPages(backup)) {
    for (const [key, row] of page) {
      isPastRows ||= !key.startsWith(ROWS);
      if (!key.startsWith(ROWS)) continue;
      if (isPastRows || (key !== rowAfter(last) && key !== rowKey(rowPosition(last).revision + 1, 0))) return false;
      last = key;
      if (firstChange !== null) continue;
      const kv = KeyValue.decode(row);
      if (kv.version !== 1) firstChange = kv;
    }
  }
  if (rowPosition(last).revision !== backup.revision) return false;
  return firstChange === null || (await hasFirstVersion(backup, firstChange.key));
}

async function hasFirstVersion(backup: Backup, wanted: Uint8Array): Promise<boolean> {
  for await (const page of readPages(backup)) {
    for (const [at, row] of page) {
      if (!at.startsWith(ROWS)) continue;
      const { key, version } = KeyValue.decode(row);
      if (compareBytes(key, wanted) === 0) return version === 1;
    }
  }
  return false;
}
