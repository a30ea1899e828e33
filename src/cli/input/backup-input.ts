/** The FILE argument of the commands that read a backup, which may be `-` for standard input. */
import { existsSync } from 'node:fs';
import { type FileHandle, mkdtemp, open, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isError } from '../../kernel/realms.ts';
import { DOWNLOAD_EXAMPLE, describeUrl } from '../../store/api/backup-target.ts';
import { BackupError, explainFileError } from '../../store/server/maintenance/backup-file.ts';
import { UsageError } from '../command.ts';
import type { Terminal } from '../terminal.ts';

const STDIN = 'standard input';

export function describeInput(typed: string): string {
  return typed === '-' ? STDIN : typed;
}

/**
 * Calls `use` with the path of the backup. Standard input is first saved to a private file, because a backup is
 * verified as a whole before anything changes, and is then read again.
 */
export async function withBackupInput<T>(
  typed: string,
  terminal: Terminal,
  use: (file: string) => Promise<T>,
): Promise<T> {
  const url = describeUrl(typed);
  // Up to 0.5, a backup to a URL was saved in a local folder such as `s3:`. Such a file can still be restored.
  if (url !== null && !existsSync(typed))
    throw new UsageError(`the backup must be a local file, not a URL: got ${url}. Use a pipe: ${DOWNLOAD_EXAMPLE}`);
  if (typed !== '-') return await use(typed);
  const chunks = terminal.inputChunks?.() ?? null;
  if (chunks === null) throw new UsageError(`${STDIN} is a terminal: give a file, or use a pipe: ${DOWNLOAD_EXAMPLE}`);
  const directory = await mkdtemp(join(tmpdir(), 'coterie-stdin-')).catch(failToSpool);
  try {
    const path = join(directory, 'backup');
    await using handle = await open(path, 'wx', 0o600).catch(failToSpool);
    const file = (await unlinkWhileOpen(handle, directory)) ?? path;
    await writeFile(handle, chunks).catch(failToSpool);
    if ((await handle.stat()).size === 0)
      throw new BackupError('backupFormat', `${STDIN} is empty: check the command that should send the backup`);
    return await use(file).catch((error) => {
      // The temporary path means nothing to the user.
      if (isError(error)) error.message = error.message.replaceAll(`"${file}"`, STDIN);
      throw error;
    });
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

/**
 * Deletes the directory of an open file, so that not even a killed process leaves the data behind. Returns the path
 * under which Linux still opens the file. Elsewhere, deletes nothing and returns null.
 */
async function unlinkWhileOpen(handle: FileHandle, directory: string): Promise<string | null> {
  const byDescriptor = `/proc/self/fd/${handle.fd}`;
  if (!existsSync(byDescriptor)) return null;
  await rm(directory, { recursive: true }).catch(() => {}); // NFS keeps the directory while the file is open
  return byDescriptor;
}

function failToSpool(error: unknown): never {
  const remedy = 'Set TMPDIR to a writable directory with room for the backup';
  throw explainFileError(error, `cannot save ${STDIN} in "${tmpdir()}"`, remedy);
}
