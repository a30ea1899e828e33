import type { Page } from '../../machine/portable-state.ts';
import { retentionRow } from '../../machine/retention-row.ts';
import { type Backup, type OnProgress, readPages } from './backup-file.ts';
import { decodeSavedRetention } from './saved-retention.ts';

/** The data with which a new cluster starts. */
export interface InitialState {
  /** Identifier of the contents, such as their checksum. */
  readonly id: string;
  /** Value from which the replicated clock resumes. */
  readonly timeMs: number;
  /** Reads the state machine's rows from the start. It is called once for each data directory. */
  pages(onProgress: OnProgress): AsyncIterable<Page>;
}

export function backupState(backup: Backup): InitialState {
  async function* pages(onProgress: OnProgress): AsyncGenerator<Page> {
    for await (const page of readPages(backup, onProgress)) yield page.map(toStoredRow);
  }
  return { id: backup.sha256, timeMs: backup.timeMs, pages };
}

function toStoredRow(entry: Page[number]): Page[number] {
  const policy = decodeSavedRetention(...entry);
  return policy === null ? entry : retentionRow(policy);
}
