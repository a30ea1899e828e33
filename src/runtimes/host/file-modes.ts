/**
 * Keeps a node's files from other users, because reading them bypasses the store's access control.
 *
 * A folder that its group may write to is shared on purpose, as a Kubernetes volume with an `fsGroup` is. The next
 * process may reach the files only through that group, so the group keeps its access.
 */
import { chmodSync, lstatSync, readdirSync, statSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { errorMessage } from '../../kernel/realms.ts';

const GROUP_WRITE = 0o020;

/** Returns the permission bits that the entry at `path` must not have. */
function forbiddenBits(path: string): number {
  return statSync(dirname(path)).mode & GROUP_WRITE ? 0o007 : 0o077;
}

/** Returns the mode with which to create a file. */
export function privateMode(file: string): number {
  return 0o666 & ~forbiddenBits(file);
}

/**
 * Removes other users' permissions from a file, or from a folder and its contents. Follows no symbolic link. Returns
 * the failures.
 */
export function closeToOthers(path: string): string[] {
  if (process.platform === 'win32') return []; // modes do not control access there
  const failures: string[] = [];
  const attempt = (step: () => void): void => {
    try {
      step();
    } catch (error) {
      failures.push(errorMessage(error));
    }
  };
  attempt(() => {
    const entry = lstatSync(path, { throwIfNoEntry: false });
    if (entry === undefined || entry.isSymbolicLink()) return;
    const excess = entry.mode & forbiddenBits(path);
    if (excess !== 0) attempt(() => chmodSync(path, entry.mode & 0o7777 & ~excess));
    if (entry.isDirectory()) for (const name of readdirSync(path)) failures.push(...closeToOthers(join(path, name)));
  });
  return failures;
}
