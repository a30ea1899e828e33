/** Resolves a user's path as soon as it is passed in, because the program may change its working directory later. */
import { basename, isAbsolute, join, resolve, sep } from 'node:path';

export interface GivenPath {
  /** The absolute path, for all file system calls. */
  readonly path: string;
  /** The path as the user wrote it, for messages. */
  readonly name: string;
}

/**
 * Makes a path absolute. Call it before the first `await`. Symbolic links are not resolved, so each use follows them
 * anew.
 */
export function givenPath(given: string | GivenPath): GivenPath {
  return typeof given === 'string' ? { path: absolutePath(given, workingDirectory()), name: given } : given;
}

/**
 * Returns the path of `file`, which is `target` or an entry of it, in the form in which the user wrote `target`.
 * Returns the absolute path if the working directory has changed since.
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
 * Makes a path absolute. Unlike `resolve`, keeps a trailing slash and `link/..`, which matter to the operating system.
 * @param base  a result of `workingDirectory`
 */
export function absolutePath(path: string, base: string): string {
  if (path === '' || base === '') return path;
  if (process.platform === 'win32') return resolve(base, path) + (/[\\/]$/.test(path) ? sep : '');
  return isAbsolute(path) ? path : `${base === sep ? '' : base}${sep}${path.replace(/^(\.\/+)+/, '')}`;
}
