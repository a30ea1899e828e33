/** Restores a backup file or an etcd snapshot to a revision in its history. */
import { KeyValue } from '../../api/kv_pb.ts';
import { BackupError } from '../file/backup-file.ts';
import type { RestoreSource } from '../file/restore-source.ts';
import type { LatestVersions } from './latest-versions.ts';
import type { RestoreFile } from './restore-file.ts';

/**
 * Returns the keys as they were at `revision`. Leases, users and the clock have no history, and are those of the file.
 * @param versions  empty. It holds the result
 * @throws BackupError  if the file does not have that revision
 */
export async function readFileAt(
  file: RestoreFile,
  revision: number,
  versions: LatestVersions,
  onProgress: (phase: 'reading' | 'sorting', bytes: number, total: null) => void,
): Promise<RestoreSource> {
  const history = await file.readHistory();
  const what = `"${file.file}"`;
  if (history === null) {
    throw new BackupError(
      'backupUnusable',
      `${what} has no history, because its store was sharded: omit --at to restore revision ${file.revision}. ` +
        "Only a continuous backup ('coterie backup DESTINATION --follow') has the earlier revisions of a sharded store",
    );
  }
  const range =
    history.oldestRevision === file.revision
      ? `only revision ${file.revision}`
      : `the revisions from ${history.oldestRevision} to ${file.revision}`;
  if (revision > file.revision)
    throw new BackupError('backupUnusable', `revision ${revision} is after the backup: ${what} has ${range}`);
  if (revision < history.oldestRevision) {
    const found = `revision ${revision} was compacted before the backup: ${what} has ${range}`;
    throw new BackupError('backupUnusable', `${found}. Use an earlier backup`);
  }
  let bytes = 0;
  for await (const record of history.records()) {
    if (record.type === 'users') versions.users = record.users;
    if (record.type === 'retention') versions.retention = record.policy;
    if (record.type === 'lease') versions.addLease(record.id, record.ttlSeconds);
    if (record.type !== 'key' || record.kv.modRevision > revision) continue;
    const row = KeyValue.encode(record.kv);
    await versions.addVersions([row]);
    bytes += row.length;
    onProgress('reading', bytes, null);
  }
  const { id, clock = null } = file.source;
  const source = await versions.finish(id, (sorted) => onProgress('sorting', sorted, null));
  return { ...source, clock: clock && { ...clock, isOfLaterRevision: revision < file.revision } };
}
