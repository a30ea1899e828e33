import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after } from 'node:test';

/**
 * Creates a directory that is deleted after the test `t`, or by default after the enclosing suite or file.
 * Hooks run in the order of their registration, so an `after` hook that is added later finds the directory gone.
 */
export function temporaryDirectory(t: { after(cleanUp: () => Promise<void>): void } = { after }): string {
  const directory = mkdtempSync(join(tmpdir(), 'coterie-test-'));
  t.after(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

/** Returns a function that names a new path in `directory` on each call. */
export function pathsIn(directory: string): () => string {
  let count = 0;
  return () => join(directory, String(count++));
}
