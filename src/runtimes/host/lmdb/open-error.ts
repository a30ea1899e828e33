import { dirname } from 'node:path';
import { errorMessage } from '../../../kernel/realms.ts';
import { describeDenial } from '../directory/changed-user.ts';
import { IDENTITY_FILE } from '../directory/guard.ts';
import { isFullDisk, isOutOfDescriptors } from '../disk.ts';
import { DAMAGE_REMEDY, isDamage } from './check.ts';

/** The storage's database file is missing, damaged or inaccessible. */
export class StorageOpenError extends Error {
  override readonly name = 'StorageOpenError';
  readonly code = 'storageOpen';

  constructor(directory: string, cause: unknown) {
    const problem = `cannot open the storage in "${directory}": ${errorMessage(cause)}`;
    const remedy = remedyFor(directory, cause);
    super(remedy === null ? problem : `${problem}. ${remedy}`, { cause });
  }
}

function remedyFor(directory: string, cause: unknown): string | null {
  if (isDamage(cause)) return DAMAGE_REMEDY;
  if (isFullDisk(cause)) return 'Free some space on its disk';
  if (isOutOfDescriptors(cause))
    return 'There are no free file descriptors: close some files or sockets, or raise the limit (ulimit -n)';
  return describeDenial(dirname(directory), IDENTITY_FILE, cause);
}
