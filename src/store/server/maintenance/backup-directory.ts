/** Periodic backups into a directory, with a limit on how many are kept. */
import { mkdir, readdir, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { errorMessage } from '../../../kernel/realms.ts';
import { sleep } from '../../../runtimes/host/time.ts';
import { explainFileError } from './backup-file.ts';

/** Matches the timestamped names of backups in a directory, which sort by age. Only such files are ever pruned. */
const DATED = /^coterie-\d{8}T\d{6}\.\d{3}Z\.backup$/;
const RETRY_MS = 60_000;

/**
 * Returns the file for a new backup: `path` itself, or a timestamped file if `path` names a directory, which is created
 * if necessary. Returns null for a device or a pipe.
 */
export async function newBackupPath(path: string, isDirectory: boolean): Promise<string | null> {
  const found = await stat(path).catch(() => null);
  if (!(isDirectory || path.endsWith('/') || found?.isDirectory()))
    return found === null || found.isFile() ? path : null;
  await mkdir(path, { recursive: true, mode: 0o700 }).catch((error) => {
    const remedy = found?.isFile()
      ? 'Choose a directory, not a file'
      : 'Choose a directory that this user can write to';
    throw explainFileError(error, `cannot keep backups in "${path}"`, remedy);
  });
  return join(path, `coterie-${new Date().toISOString().replace(/[-:]/g, '')}.backup`);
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
  for (let dueMs = performance.now() + everyMs; !signal.aborted; ) {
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

/** Deletes all but the newest `keep` backups. The backup just saved is always kept, even if the clock was set back. */
export async function pruneBackups(saved: string, keep: number): Promise<string[]> {
  const directory = dirname(saved);
  const others = (await readdir(directory)).filter((name) => DATED.test(name) && name !== basename(saved));
  const newestFirst = others.sort().reverse();
  const older = newestFirst.slice(keep - 1).map((name) => join(directory, name));
  for (const file of older) await rm(file, { force: true });
  return older;
}
