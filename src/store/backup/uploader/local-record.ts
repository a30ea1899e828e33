/** The continuous backup's state that is saved in a data directory. */
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { count, finite, list, nullable, record, text } from '../../../kernel/data/schema.ts';
import type { DirectoryGuard } from '../../../runtimes/host/directory/guard.ts';
import { HintFile, readHintFile } from '../../../runtimes/host/directory/hint-file.ts';
import type { DestinationSettings } from '../destinations/settings.ts';
import type { BacklogState } from './backlog.ts';

export interface LocalRecord extends BacklogState {
  /** A result of `destinationIdOf`, or null if the last owner of a shared directory had no backup. */
  readonly destinationId: number | null;
}

export const NO_BACKUP: LocalRecord = { destinationId: null, revision: null, behindSinceMs: null };

const localRecordV1 = record<LocalRecord>({
  destinationId: ['destination', nullable(count)],
  revision: ['revision', nullable(count)],
  behindSinceMs: ['behindSinceMs', nullable(finite)],
});

/**
 * Returns the directory's backup record file. Release 0.9 used `backup.json`, which must never be opened, because it
 * may be the user's file.
 */
export function localRecordIn(guard: DirectoryGuard): HintFile<LocalRecord> {
  return new HintFile(guard, 'coterie-backup-state.json', localRecordV1);
}

const differingV1 = record<{ readonly chainIds: readonly string[] }>({ chainIds: ['chains', list(text)] });

/**
 * Returns the ids of the chains that refused the store under release 0.10, which recorded that in the data directory.
 * The file is never changed, so it still protects the backup after a rollback to 0.10.
 */
export function readOldRefusals(directory: string): Set<string> {
  return new Set(readHintFile(join(directory, 'coterie-backup-differing.json'), differingV1)?.chainIds);
}

export function destinationIdOf(settings: DestinationSettings): number {
  return crc32(settings.kind === 'bucket' ? `${settings.url}/${settings.prefix}` : settings.path);
}
