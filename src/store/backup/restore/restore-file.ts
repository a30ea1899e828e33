/** Recognizes a Coterie backup or an etcd snapshot by its content, and presents both in the same way. */

import { open } from 'node:fs/promises';
import { FORMAT_0_4 } from '../../../runtimes/host/directory/format.ts';
import { isBbolt } from '../../etcd/snapshot/bbolt.ts';
import { checkEtcdSnapshot, type SnapshotOptions } from '../../etcd/snapshot/snapshot.ts';
import { BackupError, checkBackup, explainFileError, isBackup } from '../file/backup-file.ts';
import { findOldestRevision } from '../file/backup-history.ts';
import { backupState } from '../file/initial-state.ts';
import { backupSource, type KeyHistory, stateOf } from '../file/restore-source.ts';
import type { RestoreContents } from './restored-leases.ts';

/** A file that has passed verification. */
export interface RestoreFile extends RestoreContents {
  readonly file: string;
  readonly format: 'coterie' | 'etcd';
  readonly revision: number;
  readonly bytes: number;
  /** Time of the backup in ISO 8601. Null for a snapshot that etcd wrote, which does not record it. */
  readonly takenAt: string | null;
  readonly hasChecksum: boolean;
  /** Whether a release of Coterie before 0.4 wrote the file. */
  readonly isBefore04: boolean;
  /** The users whose passwords etcd cannot verify, if the file has etcd's format. */
  readonly usersNeedingPasswords: readonly string[];
  /** Reads the key history. Returns null if the file has only the latest version of each key. */
  readHistory(): Promise<KeyHistory | null>;
}

/** @throws BackupError  if the file is unreadable, damaged or of an unknown format */
export async function checkRestoreFile(file: string, options: SnapshotOptions): Promise<RestoreFile> {
  try {
    if (await isEtcdSnapshot(file)) {
      const { history, ...snapshot } = await checkEtcdSnapshot(file, options);
      const state = stateOf(snapshot.source);
      return { ...snapshot, file, format: 'etcd', isBefore04: false, state, readHistory: async () => history };
    }
  } catch (error) {
    const remedy = "Give the path of a file written by 'coterie backup' or 'etcdctl snapshot save'";
    throw explainFileError(error, `cannot read "${file}"`, remedy);
  }
  const backup = await checkBackup(file, undefined, options.onProgress);
  const source = backupSource(backup);
  return {
    ...backup,
    format: 'coterie',
    hasChecksum: true,
    usersNeedingPasswords: [],
    isBefore04: backup.format < FORMAT_0_4,
    source,
    state: backupState(backup),
    async readHistory() {
      const oldestRevision = await findOldestRevision(backup);
      return oldestRevision === null ? null : { oldestRevision, records: source.records };
    },
  };
}

/** @throws BackupError  if the file is a pipe */
async function isEtcdSnapshot(file: string): Promise<boolean> {
  await using handle = await open(file);
  if ((await handle.stat()).isFIFO())
    throw new BackupError(
      'backupUnusable',
      `"${file}" is a pipe, but a restore reads it more than once: save it to a file, or give - and pipe it to standard input`,
    );
  if (await isBackup(handle)) return false;
  return await isBbolt(handle);
}
