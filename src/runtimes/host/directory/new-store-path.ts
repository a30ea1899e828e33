/**
 * Validates the path of a new store. A mangled setting, as from a file with CRLF line endings or from `docker
 * --env-file`, would start an empty store beside the real one. An existing store opens at any path.
 */

import { stat } from 'node:fs/promises';
import { basename, dirname, join, sep } from 'node:path';
import { type DataPath, dataPath } from './data-path.ts';
import { DirectoryError } from './directory-error.ts';
import { IDENTITY_FILE } from './guard.ts';

/**
 * Matches a URL. A one-letter scheme is a Windows drive instead. One slash suffices, because `path.join` removes the
 * second.
 */
const URL_SYNTAX = /^(?:[a-z][a-z0-9+.-]+:[/\\]|file:)|[a-z0-9]{2}:\/\//i;
/** Characters that suggest a mangled setting. U+FFFD is what Node substitutes for bytes that are not UTF-8. */
const STRAY_CHARACTER = /[\p{Cc}"'`‘’“”\ufeff\ufffd]|^\s|\s[/\\]*$/u;
const UNEXPANDED_HOME = /^~(?:[/\\]|$)/;
/** Paths whose presence shows that a directory holds a Coterie or etcd store. */
const STORE_ENTRIES = [IDENTITY_FILE, 'member/snap'];

/** @throws DirectoryError  if the directory holds no store, and none may be created there */
export async function checkNewStorePath(given: string | DataPath): Promise<void> {
  const problem = await newStoreProblem(dataPath(given));
  if (problem !== null) throw new DirectoryError('directoryUnusable', problem);
}

/** Returns why no store may be created in this directory. Returns null if one may, or if the directory holds one. */
async function newStoreProblem(directory: DataPath): Promise<string | null> {
  for (const entry of STORE_ENTRIES) if (await hasEntry(directory.path, entry)) return null;
  // Exclude the working directory from the check. It does not come from a setting, and may contain a quote, as in
  // /home/O'Brien.
  const { name, base } = directory;
  const given = base !== '' && name.startsWith(base + sep) ? name.slice(base.length + 1) : name;
  // A URL is not shown, because it may hold a password.
  if (URL_SYNTAX.test(given)) return 'cannot create a store at a URL: give the path of a local directory';
  if (UNEXPANDED_HOME.test(given))
    return `cannot create a store at ${JSON.stringify(name)}: only a shell expands "~", so give the full path`;
  if (STRAY_CHARACTER.test(given)) {
    const rule = 'a control character, a quote, U+FFFD, a byte order mark, or a space at either end';
    return `cannot create a store at ${JSON.stringify(name)}: its path must not have ${rule}`;
  }
  if (!(await isInNextBuild(directory.path))) return null;
  return `cannot create a store at "${directory.path}", which the next "next build" deletes: give an absolute path outside the build folder`;
}

/** Returns whether a path is inside a Next.js build folder, which `distDir` may have renamed from `.next`. */
async function isInNextBuild(path: string): Promise<boolean> {
  if (path === dirname(path)) return false;
  if (basename(path) === '.next' || (await hasEntry(path, 'required-server-files.json'))) return true;
  return await isInNextBuild(dirname(path));
}

async function hasEntry(directory: string, name: string): Promise<boolean> {
  return (await stat(join(/* turbopackIgnore: true */ directory, name)).catch(() => null)) !== null;
}
