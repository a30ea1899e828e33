/** Explains a store whose files belong to another user, as after a change of `runAsUser` under Kubernetes. */
import { lstatSync, realpathSync, statSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isError as isAnyError } from '../../../kernel/realms.ts';
import { isError, isMissing } from '../disk.ts';
import { shellLine } from '../shell/words.ts';

/** The advice has a condition, because a visitor who follows it would take the store from its service. */
export function adviseChown(directory: string): string {
  const uid = String(process.geteuid?.());
  const command = shellLine(['chown', '-R', uid, realPathOf(directory)]);
  return `If this store's service now runs as uid ${uid}, stop it, and run as root: ${command}`;
}

/**
 * If `error` denies access to another user's entry, returns who owns that entry and what to do. Returns null for any
 * other error, and if `marker`, a file that every store has, is missing: nobody should `chown -R` a mistyped path.
 */
export function describeDenial(directory: string, marker: string, error: unknown): string | null {
  const ownUid = process.geteuid?.();
  const path = deniedPathOf(error);
  if (ownUid === undefined || path === null || isAbsent(join(directory, marker))) return null;
  const entry = nearestVisible(resolve(path));
  if (entry === null || entry.uid === ownUid) return null;
  const isParent = nearestVisible(resolve(directory))?.path !== resolve(directory);
  const remedy = isParent ? 'let this user enter that folder' : "run as the user who owns the store's files";
  const problem = `"${entry.path}" belongs to uid ${entry.uid}, but this process runs as uid ${ownUid}`;
  return `${problem}: ${remedy}. ${adviseChown(directory)}`;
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

function isAbsent(path: string): boolean {
  try {
    lstatSync(path);
    return false;
  } catch (error) {
    return isMissing(error);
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
