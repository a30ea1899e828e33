/** Fixes the meaning of a path at the moment it is given, because the program may change its working directory later. */
import { basename, isAbsolute, join, resolve, sep } from 'node:path';

export interface GivenPath {
  /** Absolute. For every call to the file system. */
  readonly path: string;
  /** The path as its user wrote it. For messages. */
  readonly name: string;
}

/** Call it before the first `await`. Symbolic links remain in the path, so each use follows them anew. */
export function givenPath(given: string | GivenPath): GivenPath {
  return typeof given === 'string' ? { path: absolutePath(given, workingDirectory()), name: given } : given;
}

/**
 * Returns the path of `file`, which is `target` or an entry of it, in the form in which `target` was given. It stays
 * absolute if the working directory has changed since.
 */
export function asGiven(file: string, target: GivenPath): string {
  if (givenPath(target.name).path !== target.path) return file;
  return file === target.path ? target.name : join(/* turbopackIgnore: true */ target.name, basename(file));
}

/** Returns the working directory, or an empty string if it was deleted. */
export function workingDirectory(): string {
  try {
    return process.cwd();
  } catch {
    return '';
  }
}

/**
 * Unlike `resolve`, keeps a trailing slash and `link/..`, which the operating system reads differently.
 * @param base  a result of `workingDirectory`
 */
export function absolutePath(path: string, base: string): string {
  if (path === '' || base === '') return path;
  if (process.platform === 'win32') return resolve(base, path) + (/[\\/]$/.test(path) ? sep : '');
  return isAbsolute(path) ? path : `${base === sep ? '' : base}${sep}${path.replace(/^(\.\/+)+/, '')}`;
}
