/** What a data directory remembers of its continuous backup. That it has this record shows that it had a follower. */
import { count, finite, nullable, record } from '../../kernel/data/schema.ts';
import type { DirectoryGuard } from '../../runtimes/host/directory/guard.ts';
import { HintFile } from '../../runtimes/host/directory/hint-file.ts';
import type { BacklogState } from './follower/backlog.ts';

const localRecordV1 = record<BacklogState>({
  revision: ['revision', nullable(count)],
  behindSinceMs: ['behindSinceMs', nullable(finite)],
});

export function localRecordIn(guard: DirectoryGuard): HintFile<BacklogState> {
  return new HintFile(guard, 'backup.json', localRecordV1);
}
