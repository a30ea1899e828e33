/** Backups to a path: to a file, or periodically into a directory. */

import { mkdir, stat } from 'node:fs/promises';
import { join, resolve, sep } from 'node:path';
import { errorMessage } from '../../../kernel/realms.ts';
import type { GivenPath } from '../../../runtimes/host/given-path.ts';
import { sleep } from '../../../runtimes/host/time.ts';
import { checkNewFolder } from '../folder.ts';
import { type Backup, explainFileError } from './backup-file.ts';
import { applyRetention, listBackups, pruneParts, type RetentionReport } from './backup-retention.ts';

const RETRY_MS = 60_000;
/**
 * Matches symlinks to streams, such as /dev/stdout. They look like regular files while the stream is redirected to a
 * file, but a backup would replace the link.
 */
const STREAM_LINK = /^\/(dev\/std(in|out|err)|(dev|proc\/\w+)\/fd\/\d+)$/;

export interface BackupLocation extends GivenPath {
  readonly isDirectory: boolean;
}

/** Finds out whether a path names a file or a directory, which is created if necessary. Returns null for a device or a pipe. */
export async function prepareLocation(
  { path, name }: GivenPath,
  isDirectory: boolean,
  ErrorClass: new (message: string) => Error,
): Promise<BackupLocation | null> {
  if (STREAM_LINK.test(resolve(path))) return null;
  const found = await stat(path).catch(() => null);
  if (!(isDirectory || path.endsWith('/') || path.endsWith(sep) || found?.isDirectory()))
    return found === null || found.isFile() ? { path, name, isDirectory: false } : null;
  await checkNewFolder({ path, name }, "the backup's path", ErrorClass);
  await mkdir(path, { recursive: true, mode: 0o700 }).catch((error) => {
    const remedy = found?.isFile()
      ? 'Choose a directory, not a file'
      : 'Choose a directory that this user can write to';
    throw explainFileError(error, `cannot keep backups in "${name}"`, remedy);
  });
  return { path, name, isDirectory: true };
}

/** Calls `save` with the file for a new backup. In a directory, its name is timestamped, and retention is applied. */
export async function saveBackupAt(
  { path, name, isDirectory }: BackupLocation,
  keep: number | undefined,
  save: (file: GivenPath) => Promise<Backup>,
): Promise<Backup & RetentionReport> {
  if (!isDirectory) return { ...(await save({ path, name })), removed: [], warnings: [] };
  const earlier = await listBackups(path).catch((error) => {
    throw explainFileError(error, `cannot list the backups in "${name}"`, 'Choose a directory that this user can read');
  });
  // Delete partial files first, because they may have filled the disk.
  const parts = keep === undefined ? [] : await pruneParts(path);
  const file = `coterie-${new Date().toISOString().replace(/[-:]/g, '')}.backup`;
  const saved = await save({ path: join(path, file), name: join(name, file) });
  const { removed, warnings } = await applyRetention(saved, earlier, keep).catch((error) => {
    throw explainFileError(error, `cannot protect or delete old backups in "${name}"`, 'The new backup is saved');
  });
  return { ...saved, removed: [...parts, ...removed], warnings };
}

/**
 * Takes a backup by calling `once` every `everyMs`, starting one interval from now, until `signal` aborts. A failed
 * backup is retried within a minute.
 */
export async function repeatBackups(
  once: () => Promise<void>,
  everyMs: number,
  signal: AbortSignal,
  onFailed: (why: string) => void,
): Promise<void> {
  for (let dueMs = performance.now() + everyMs; !signal.aborted;) {
    try {
      await sleep(dueMs - performance.now(), signal);
      dueMs = performance.now() + everyMs;
      await once();
    } catch (error) {
      if (!signal.aborted) onFailed(errorMessage(error));
      dueMs = Math.min(dueMs, performance.now() + RETRY_MS);
    }
  }
}
