/**
 * Resolves a data directory's path once, up front. A running store thus stays in its own directory, even if the program
 * changes its working directory or a deploy repoints a symbolic link.
 */

import { realpathSync } from 'node:fs';
import { basename, dirname, isAbsolute, join, resolve, sep } from 'node:path';
import { absolutePath, type GivenPath, givenPath, workingDirectory } from '../given-path.ts';
import { isVisible } from '../is-visible.ts';
import { DirectoryError } from './directory-error.ts';
import { IDENTITY_FILE } from './guard.ts';

/** A data directory, which may not exist yet. Its `path` has no symbolic links. */
export interface DataPath extends GivenPath {
  /** The working directory at the time when `name` was given. */
  readonly base: string;
}

/**
 * Resolves a data directory's path. Call it before the first `await`, while the working directory is still the
 * caller's.
 * @throws DirectoryError if the path is relative, and the working directory was deleted
 */
export function dataPath(given: string | DataPath): DataPath {
  if (typeof given !== 'string') return given;
  const base = workingDirectory();
  if (base === '' && !isAbsolute(given)) {
    const problem = `cannot use "${given}" as the data directory, because the working directory was deleted`;
    throw new DirectoryError('directoryUnusable', `${problem}: give an absolute path`);
  }
  return { path: findDirectory(given, base), name: given, base };
}

/** Like `givenPath`, but resolves the symbolic links of a path inside the data directory, so that it stays inside. */
export function pathBeside(directory: DataPath, given: string): GivenPath {
  const absolute = givenPath(given);
  const path = resolveLinks(resolve(absolute.path));
  return path.startsWith(directory.path + sep) ? { path, name: given } : absolute;
}

/**
 * Resolves a path that may contain `link/..`. Node resolves that beside the link, and the operating system beside the
 * link's target. Releases up to 0.7 kept a plain store at the former, and a shared store at the latter, so both are
 * tried.
 */
function findDirectory(name: string, base: string): string {
  const besideLink = resolveLinks(resolve(base, name));
  if (!name.includes('..') || holdsIdentity(besideLink)) return besideLink;
  const besideTarget = resolveLinks(absolutePath(name, base));
  return holdsIdentity(besideTarget) ? besideTarget : besideLink;
}

function holdsIdentity(directory: string): boolean {
  return isVisible(join(/* turbopackIgnore: true */ directory, IDENTITY_FILE));
}

/** Like `realpath`, for an absolute path whose end may not exist yet. */
function resolveLinks(path: string): string {
  try {
    return realpathSync.native(/* turbopackIgnore: true */ path);
  } catch {
    const parent = dirname(path);
    return parent === path ? path : join(/* turbopackIgnore: true */ resolveLinks(parent), basename(path));
  }
}
