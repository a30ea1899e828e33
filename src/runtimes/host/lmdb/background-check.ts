/**
 * Runs the start's check of a large database file on a thread, before the engine opens the file. The check reads the
 * whole file, which can take minutes.
 *
 * The check can also write. So `checkLargeFile` settles only when the thread has ended, whatever the outcome. Until then,
 * its caller holds the directory's lock and opens no engine, and so writes no stamp.
 */
import { statSync } from 'node:fs';
import type { DirectoryGuard } from '../directory/guard.ts';
import { loadLmdb } from '../installation.ts';
import { CHECKING_DATA, type LogFields } from '../log.ts';
import { startThread, type Thread } from '../thread.ts';
import { realNow } from '../time.ts';
import type { CheckData, CheckReport } from './check.thread.ts';
import { currentEnvironment } from './compaction.ts';
import { dataFileOf } from './environment.ts';
import { damagedFile, isCheckDue } from './integrity.ts';
import { StorageOpenError } from './open-error.ts';

/**
 * Largest file that the engine checks synchronously, without a thread. A slow cloud volume reads this much in about 130
 * ms.
 */
export const LARGE_FILE_BYTES: number = 16 * 2 ** 20;

interface CheckOptions {
  readonly guard: DirectoryGuard;
  /** Aborts the check. The next start repeats it. */
  readonly signal: AbortSignal | undefined;
  readonly onLog: (line: string, fields: LogFields) => void;
}

/**
 * Checks a large data file on a thread, and returns whether it did. If not, the engine runs any check that is due.
 * @throws StorageOpenError, or the reason of the signal
 */
export async function checkLargeFile(directory: string, { guard, signal, onLog }: CheckOptions): Promise<boolean> {
  const found = findLargeFileToCheck(directory);
  if (found === null) return false;
  const { file, bytes } = found;
  loadLmdb(); // if this fails, the start should fail now, and not after the check
  onLog(
    `${CHECKING_DATA} in "${guard.shared.name}" (${Math.round(bytes / 1e6)} MB), because it was not closed ` +
      'cleanly, or was copied or modified. The start waits for this check, which reads the whole file',
    { level: 'warn', event: 'checkingData', bytes },
  );
  const startMs = realNow();
  const outcome = await runThread({ directory, file, guard: guard.shared }, signal);
  signal?.throwIfAborted();
  if (outcome === 'notStarted') return false;
  if (outcome !== 'intact') throw new StorageOpenError(directory, outcome);
  const ms = Math.round(realNow() - startMs);
  onLog(`has checked the data file in ${ms} ms`, { level: 'info', event: 'dataChecked', ms });
  return true;
}

function findLargeFileToCheck(directory: string): { readonly file: string; readonly bytes: number } | null {
  try {
    const file = dataFileOf(currentEnvironment(directory));
    const bytes = statSync(file).size;
    return bytes > LARGE_FILE_BYTES && isCheckDue(file, directory) ? { file, bytes } : null;
  } catch {
    return null; // there is no file, or the engine reports the problem
  }
}

/**
 * Runs the check's thread, and resolves when it has ended. Never rejects. Returns `notStarted` if Node cannot start a
 * thread: without --allow-worker, in a deleted working directory, or at a process limit.
 */
async function runThread(data: CheckData, signal: AbortSignal | undefined): Promise<'intact' | 'notStarted' | Error> {
  if (signal?.aborted) return 'notStarted';
  const reports: CheckReport[] = [];
  let thread: Thread;
  try {
    thread = startThread<CheckReport>('lmdbCheck', { name: 'LMDB check', data, onMessage: (one) => reports.push(one) });
  } catch {
    return 'notStarted';
  }
  const stop = (): void => void thread.worker.terminate();
  signal?.addEventListener('abort', stop);
  const cause = await thread.ended;
  signal?.removeEventListener('abort', stop);

  const last = reports.at(-1);
  if (last === undefined) return 'notStarted';
  switch (last.type) {
    case 'started':
      return cause;
    case 'finished':
      return last.fault === null ? 'intact' : damagedFile(data.file, last.fault);
    case 'failed':
      return Object.assign(last.error, last.fields);
  }
}
