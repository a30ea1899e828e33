/** An object is unreadable if it keeps failing while another one can be read. `retry-reads.ts` decides that. */
import { errorMessage } from '../../../../kernel/realms.ts';
import { listChains } from '../../continuous/layout.ts';
import type { Destination } from '../../destinations/destination.ts';
import { BackupError } from '../../error.ts';

/**
 * Error for an unreadable object. It counts as damage, but the object may only be archived, so no message may advise
 * moving or deleting it.
 */
export class UnreadableError extends BackupError {
  constructor(message: string) {
    super('backupDamaged', message);
  }

  /** @param failure  the last request's error, which names the object and includes the server's response */
  static from(failure: unknown): UnreadableError {
    const conclusion = 'Other objects can be read, so this one is damaged, archived or not accessible';
    return new UnreadableError(`${errorMessage(failure)}. ${conclusion}`);
  }
}

export function isUnreadable(error: unknown): boolean {
  return error instanceof UnreadableError;
}

/**
 * Returns the path of an object that can be read right now, or null. It retries nothing.
 * @param known  the only object to try. Without it, each chain's start, newest manifest and last segment are tried
 */
export async function findReadable(
  destination: Destination,
  known: string | null,
  signal: AbortSignal,
): Promise<string | null> {
  const read = async (path: string | null): Promise<string> => {
    if (path !== null && (await destination.read(path, signal)) !== null) return path;
    throw new Error('no such object');
  };
  const search = async (): Promise<string> => {
    const reads = (await listChains(destination, signal)).flatMap((folder) => [
      read(folder.startPath),
      folder.listManifests().then((names) => read(names.map((name) => folder.manifestPath(name)).at(-1) ?? null)),
      folder.lastSegment().then((number) => read(number === null ? null : folder.segmentPath(number))),
    ]);
    return await Promise.any(reads);
  };
  return await (known === null ? search() : read(known)).catch(() => null);
}
