import { isError } from '../../kernel/realms.ts';
import { environmentRemedy } from './environment-errors.ts';
import type { HostOptions } from './host-options.ts';

const START_REMEDY =
  'Put back the whole data directory as this node left it. If the data is lost, replace the member in a cluster ' +
  "('coterie serve --join HOST:PORT --replace NAME'), or restore a single-member store from a backup ('coterie restore FILE')";

/** Codes of errors whose messages already include a remedy. */
const SELF_EXPLAINING: readonly unknown[] = ['storageOpen', 'walWrite', 'bundled', 'directoryLost'];

/** The node failed while its processes were starting, usually because the stored data is incomplete or damaged. */
export class NodeStartError extends Error {
  override readonly name = 'NodeStartError';
  readonly code = 'nodeCannotStart';

  constructor(cause: Error, { node, directory }: HostOptions, databaseFile?: string) {
    const where = directory === null ? '' : ` from the data in "${directory}"`;
    const remedy = directory === null ? '' : remedyFor(cause, databaseFile);
    super(`node "${node}" cannot start${where}: ${cause.message}${remedy}`, { cause });
  }
}

function remedyFor(cause: Error, databaseFile: string | undefined): string {
  if ('code' in cause && SELF_EXPLAINING.includes(cause.code)) return '';
  const remedy = environmentRemedy(cause);
  if (remedy !== null) return `. ${remedy}`;
  if (!mayBeDamage(cause)) return '';
  return `${databaseFile === undefined ? '' : `. The database file is "${databaseFile}"`}. ${START_REMEDY}`;
}

/**
 * Returns whether an error may indicate damaged data. A failed system call or allocation does not. V8's allocation
 * error has no code, so it is matched by its message.
 */
function mayBeDamage(error: unknown): boolean {
  if (!isError(error)) return true;
  return !('syscall' in error) && error.message !== 'Array buffer allocation failed' && mayBeDamage(error.cause);
}
