/**
 * The rule for the path of a new store. A setting that was saved or passed on wrongly, as by a file with CRLF line ends or
 * by `docker --env-file`, would start an empty store beside the real one. An existing store opens at any path.
 */

import { stat } from 'node:fs/promises';
import { basename, dirname, join, sep } from 'node:path';
import { type DataPath, dataPath } from './data-path.ts';
import { DirectoryError } from './directory-error.ts';
import { IDENTITY_FILE } from './guard.ts';

/** A single letter is a Windows drive. One slash is enough, because `path.join` removes the second. */
const URL_SYNTAX = /^(?:[a-z][a-z0-9+.-]+:[/\\]|file:)|[a-z0-9]{2}:\/\//i;
/** U+FFFD is what Node reads in place of bytes that are not UTF-8. */
const STRAY_CHARACTER = /[\p{Cc}"'`‘’“”\ufeff\ufffd]|^\s|\s[/\\]*$/u;
const UNEXPANDED_HOME = /^~(?:[/\\]|$)/;
/** Entries that show a store: ours, or etcd's. */
const STORE_ENTRIES = [IDENTITY_FILE, 'member/snap'];

/** @throws DirectoryError  if the directory holds no store, and none may be created there */
export async function checkNewStorePath(given: string | DataPath): Promise<void> {
  const problem = await newStoreProblem(dataPath(given));
  if (problem !== null) throw new DirectoryError('directoryUnusable', problem);
}

/** Returns why no store may be created in this directory. Returns null if one may, or if the directory holds one. */
async function newStoreProblem(directory: DataPath): Promise<string | null> {
  for (const entry of STORE_ENTRIES) if (await hasEntry(directory.path, entry)) return null;
  // The working directory comes from no setting, and may well be in the home of someone named O'Brien.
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

/** The build folder of Next.js can have another name, through `distDir`. */
async function isInNextBuild(path: string): Promise<boolean> {
  if (path === dirname(path)) return false;
  if (basename(path) === '.next' || (await hasEntry(path, 'required-server-files.json'))) return true;
  return await isInNextBuild(dirname(path));
}

async function hasEntry(directory: string, name: string): Promise<boolean> {
  return (await stat(join(/* turbopackIgnore: true */ directory, name)).catch(() => null)) !== null;
}
