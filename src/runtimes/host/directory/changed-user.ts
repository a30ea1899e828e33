/** Explains a store whose files belong to another user, as after a change of `runAsUser` under Kubernetes. */
import { realpathSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isError as isAnyError } from '../../../kernel/realms.ts';
import { isError, isMissing } from '../disk.ts';
import { shellLine } from '../shell/words.ts';

/** The advice has a condition, because a visitor who follows it would take the store from its service. */
export function adviseChown(directory: string): string {
  return `If this store's service now runs as uid ${process.geteuid?.()}, stop it, and ${runChown(directory)}`;
}

/**
 * If `error` denies access to another user's entry in `directory`, returns who owns that entry and what to do. Returns
 * null for any other error, and where `chown -R` would not help: below a closed folder, and if `marker`, a file that
 * every store has, is missing.
 */
export function describeDenial(directory: string, marker: string, error: unknown): string | null {
  const ownUid = process.geteuid?.();
  const path = deniedPathOf(error);
  if (ownUid === undefined || path === null || visibilityOf(directory) !== 'visible') return null;
  const markerVisibility = visibilityOf(join(directory, marker));
  const entry = nearestVisible(resolve(path));
  if (markerVisibility === 'missing' || entry === null || entry.uid === ownUid) return null;
  const problem = `"${entry.path}" belongs to uid ${entry.uid}, but this process runs as uid ${ownUid}`;
  if (markerVisibility === 'visible')
    return `${problem}: run as the user who owns the store's files. ${adviseChown(directory)}`;
  // A closed directory may be anything, such as another user's home.
  const condition = `If this directory holds your store, and its service now runs as uid ${ownUid}`;
  return `${problem}: run as its owner, or choose another directory. ${condition}, stop the service, and ${runChown(directory)}`;
}

function runChown(directory: string): string {
  return `run as root: ${shellLine(['chown', '-R', String(process.geteuid?.()), realPathOf(directory)])}`;
}

function deniedPathOf(error: unknown): string | null {
  if (!isAnyError(error)) return null;
  if (isError(error, 'EACCES') && 'path' in error && typeof error.path === 'string') return error.path;
  return deniedPathOf(error.cause);
}

/** `chown -R` does not follow a link. */
function realPathOf(directory: string): string {
  try {
    return realpathSync(directory);
  } catch {
    return resolve(directory);
  }
}

function visibilityOf(path: string): 'visible' | 'missing' | 'hidden' {
  try {
    statSync(path);
    return 'visible';
  } catch (error) {
    return isMissing(error) ? 'missing' : 'hidden';
  }
}

/** Returns the entry at an absolute path or, if this user cannot see one, its nearest visible parent. */
function nearestVisible(path: string): { readonly path: string; readonly uid: number } | null {
  try {
    return { path, uid: statSync(path).uid };
  } catch {
    return path === dirname(path) ? null : nearestVisible(dirname(path));
  }
}
