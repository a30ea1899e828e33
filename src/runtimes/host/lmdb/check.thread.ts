/** The thread of background-check.ts. It checks one database file, reports the result, and ends. */
import { workerData } from 'node:worker_threads';
import { asError } from '../../../kernel/realms.ts';
import { DirectoryGuard, type SharedGuard } from '../directory/guard.ts';
import { runBeforeExit, stopIfExiting, type ThreadData } from '../thread.ts';
import { findDataFileFault } from './check.ts';
import { MARKER_RENEWAL_MS, removeCheckMarker, renewCheckMarker } from './check-marker.ts';

export interface CheckData {
  /** The storage directory. */
  readonly directory: string;
  readonly file: string;
  readonly guard: SharedGuard;
}

export type CheckReport =
  | { readonly type: 'started' }
  | { readonly type: 'finished'; readonly fault: string | null }
  /** A cloned error keeps its built-in class and its message, but loses `fields` such as `code` and `syscall`. */
  | { readonly type: 'failed'; readonly error: Error; readonly fields: object };

const { port, data }: ThreadData<CheckData> = workerData;
const report = (message: CheckReport): void => port.postMessage(message);
const guard = new DirectoryGuard(data.guard);
let renewalDueMs = 0;

report({ type: 'started' });
try {
  report({ type: 'finished', fault: runBeforeExit(check) });
} catch (thrown) {
  const error = asError(thrown);
  report({ type: 'failed', error, fields: { ...error } });
}
process.exit(); // ends only this thread

function check(): string | null {
  try {
    onProgress();
    return findDataFileFault(data.file, 'repair', onProgress);
  } finally {
    if (guard.isOwn()) removeCheckMarker(data.directory);
  }
}

function onProgress(): void {
  stopIfExiting();
  if (performance.now() < renewalDueMs) return;
  guard.check();
  renewCheckMarker(data.directory);
  renewalDueMs = performance.now() + MARKER_RENEWAL_MS;
}
