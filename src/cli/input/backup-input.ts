/** The FILE argument of the commands that read a backup, which may be `-` for standard input. */
import { existsSync } from 'node:fs';
import { BackupError } from '../../store/backup/file/backup-file.ts';
import { withTemporaryFile } from '../../store/backup/file/temporary-file.ts';
import { DOWNLOAD_EXAMPLE, describeUrl } from '../../store/backup/target.ts';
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
  return await withTemporaryFile(chunks, STDIN, async (file, bytes) => {
    if (bytes > 0) return await use(file);
    throw new BackupError('backupFormat', `${STDIN} is empty: check the command that should send the backup`);
  });
}
