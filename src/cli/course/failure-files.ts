import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { errorMessage } from '../../kernel/realms.ts';
import { FAILURES_DIRECTORY } from '../../lab/course/workspace.ts';

/**
 * Writes a file in a solution's failures folder, or deletes it if `text` is null. Returns its path, or null if it was
 * not saved, because a grader's directory may be read-only.
 */
export function saveFailureFile(
  directory: string,
  name: string,
  text: string | null,
  warn: (why: string) => void,
): string | null {
  const file = join(directory, FAILURES_DIRECTORY, name);
  try {
    rmSync(file, { force: true });
    if (text === null) return null;
    mkdirSync(join(directory, FAILURES_DIRECTORY), { recursive: true });
    writeFileSync(file, text, { flag: 'wx' });
    return file;
  } catch (error) {
    if (text !== null) warn(`cannot save ${file}: ${errorMessage(error)}`);
    return null;
  }
}
