/** An error of a backup or restore. It is not in `backup-file.ts`, so that a destination's thread loads little code. */
import { isError } from '../../kernel/realms.ts';

export class BackupError extends Error {
  override readonly name = 'BackupError';
  readonly code: 'backupDamaged' | 'backupFormat' | 'backupUnusable' | 'directoryUsed' | 'destinationTaken';

  constructor(code: BackupError['code'], message: string) {
    super(message);
    this.code = code;
  }
}

/** Wraps a file system error in a `BackupError` with advice. Returns any other error unchanged. */
export function explainFileError(error: unknown, what: string, remedy: string): unknown {
  if (!(isError(error) && 'syscall' in error)) return error;
  return new BackupError('backupUnusable', `${what}: ${error.message.replace(/^\w+: |,.*/g, '')}. ${remedy}`);
}
