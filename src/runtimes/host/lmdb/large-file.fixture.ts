import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { LARGE_FILE_BYTES } from './background-check.ts';

const VALUE_BYTES = 100_000;

/** Rows that make a database file large enough to be checked on a thread. */
export function* largeRows(): Generator<[key: string, value: Uint8Array]> {
  const value = new Uint8Array(VALUE_BYTES).fill(7);
  for (let bytes = 0; bytes <= LARGE_FILE_BYTES; bytes += VALUE_BYTES) yield [`large-${bytes}`, value];
}

/** Deletes the integrity stamps, so that the next start checks the database file. */
export function removeStamps(dataDirectory: string): void {
  for (const name of ['clean-close', 'last-flush']) rmSync(join(dataDirectory, 'storage', name), { force: true });
}

export function replaceInFile(file: string, text: string, replacement: string): void {
  writeFileSync(file, readFileSync(file, 'latin1').replaceAll(text, replacement), { encoding: 'latin1', flag: 'r+' });
}
