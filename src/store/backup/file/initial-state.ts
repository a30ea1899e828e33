import type { Page } from '../../machine/portable-state.ts';
import { type Backup, type OnProgress, readPages } from './backup-file.ts';

/** The data with which a new cluster starts. */
export interface InitialState {
  /** Identifies the contents, such as by their checksum. */
  readonly id: string;
  /** Value from which the replicated clock resumes. */
  readonly timeMs: number;
  /** Reads the state machine's rows from the start. It is called once for each data directory. */
  pages(onProgress: OnProgress): AsyncIterable<Page>;
}

export function backupState(backup: Backup): InitialState {
  return { id: backup.sha256, timeMs: backup.timeMs, pages: (onProgress) => readPages(backup, onProgress) };
}
