/** Renames files. On Windows, a rename fails while a virus scanner or an indexer has the file open, so it is retried. */
import { renameSync as renameOnceSync } from 'node:fs';
import { rename as renameOnce } from 'node:fs/promises';
import { isError } from '../../kernel/realms.ts';
import { realSleep } from './time.ts';

/**
 * Retry delays, about five seconds in total. A missing permission has the same error codes, so it is reported only
 * after that time.
 */
const RETRY_DELAYS_MS = [10, 20, 40, 80, 160, 320, 640, 1280, 2560];
const IN_USE_CODES: readonly unknown[] = ['EPERM', 'EACCES', 'EBUSY'];

export async function rename(from: string, to: string): Promise<void> {
  for (const delayMs of RETRY_DELAYS_MS) {
    try {
      return await renameOnce(from, to);
    } catch (error) {
      if (!mayBeInUse(error)) throw error;
    }
    await realSleep(delayMs);
  }
  await renameOnce(from, to);
}

/** Like `rename`, but synchronous: it blocks the thread between attempts. */
export function renameSync(from: string, to: string): void {
  for (const delayMs of RETRY_DELAYS_MS) {
    try {
      renameOnceSync(from, to);
      return;
    } catch (error) {
      if (!mayBeInUse(error)) throw error;
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delayMs);
  }
  renameOnceSync(from, to);
}

function mayBeInUse(error: unknown): boolean {
  return process.platform === 'win32' && isError(error) && 'code' in error && IN_USE_CODES.includes(error.code);
}
