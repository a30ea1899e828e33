/**
 * Keeps the latest wall time that any run of the store has seen (`closed-time.ts`). Unlike the record in `clock.json`, it
 * must outlast the runs that leave no record, and those of older releases, so it has a file of its own.
 */
import { constants, readFileSync, writeFileSync } from 'node:fs';
import { finite, record } from '../../../kernel/data/schema.ts';
import type { DataDirectory } from '../../../runtimes/host/directory/directory.ts';
import { privateMode } from '../../../runtimes/host/file-modes.ts';

export const LATEST_TIME_FILE = 'clock-latest.json';
/** The file is overwritten in place with this many bytes, so that no crash leaves it empty. */
const FILE_BYTES = 64;

const storedTimeV1 = record<{ readonly wallMs: number }>({ wallMs: ['wallMs', finite] });

/** Returns null if the file is missing or damaged. */
export function readLatestTime(directory: DataDirectory): number | null {
  try {
    const found: unknown = JSON.parse(readFileSync(directory.file(LATEST_TIME_FILE), 'utf8'));
    return storedTimeV1.check(found, 'refuse') === null ? storedTimeV1.load(found).wallMs : null;
  } catch {
    return null;
  }
}

export function writeLatestTime(directory: DataDirectory, wallMs: number): void {
  const path = directory.file(LATEST_TIME_FILE);
  const line = `${JSON.stringify(storedTimeV1.save({ wallMs })).padEnd(FILE_BYTES - 1)}\n`;
  try {
    if (directory.guard.isOwn())
      writeFileSync(path, line, { flag: constants.O_WRONLY | constants.O_CREAT, mode: privateMode(path) });
  } catch {
    // The earlier time stays, and the store's own files report a failed disk.
  }
}
