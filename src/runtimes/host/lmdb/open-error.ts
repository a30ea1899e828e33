import { errorMessage } from '../../../kernel/realms.ts';
import { isFullDisk } from '../disk.ts';
import { environmentRemedy } from '../environment-errors.ts';
import { DAMAGE_REMEDY, isDamage } from './check.ts';

/** The storage's database file is missing, damaged or inaccessible. */
export class StorageOpenError extends Error {
  override readonly name = 'StorageOpenError';
  readonly code = 'storageOpen';

  constructor(directory: string, cause: unknown) {
    const problem = `cannot open the storage in "${directory}": ${errorMessage(cause)}`;
    const remedy = remedyFor(cause);
    super(remedy === null ? problem : `${problem}. ${remedy}`, { cause });
  }
}

function remedyFor(cause: unknown): string | null {
  if (isDamage(cause)) return DAMAGE_REMEDY;
  if (isFullDisk(cause)) return 'Free some space on its disk';
  return environmentRemedy(cause);
}
