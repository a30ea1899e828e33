/** What a data directory remembers of its continuous backup. That it has this record shows that it had a follower. */
import { finite, nullable, record } from '../../kernel/data/schema.ts';
import type { DirectoryGuard } from '../../runtimes/host/directory/guard.ts';
import { HintFile } from '../../runtimes/host/directory/hint-file.ts';

export interface LocalRecord {
  /** The wall time of the oldest change that a restore lacks, if the backup is behind. Null if it keeps up. */
  readonly behindSinceMs: number | null;
}

const localRecordV1 = record<LocalRecord>({ behindSinceMs: ['behindSinceMs', nullable(finite)] });

export function localRecordIn(guard: DirectoryGuard): HintFile<LocalRecord> {
  return new HintFile(guard, 'backup.json', localRecordV1);
}
