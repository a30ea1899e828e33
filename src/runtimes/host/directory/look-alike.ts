/**
 * Keeps a store from starting empty in a directory whose path only looks like that of its data. An environment file with
 * CRLF line ends adds a carriage return to a path, a config file in Latin-1 garbles its accents, `docker --env-file` keeps
 * its quotes, and editors add spaces, byte order marks and decomposed accents.
 */

import { statSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { join, normalize, parse, resolve, sep } from 'node:path';
import { type DataPath, dataPath } from './data-path.ts';
import { DirectoryError, IDENTITY_FILE } from './directory.ts';

const INVISIBLE = /[\p{Cc}\p{Default_Ignorable_Code_Point}]/gu;
/** What Node reads in place of bytes that are not UTF-8. */
const GARBLED = '\ufffd';
/** Nobody wants these characters in the path of a new store. */
const NEVER_INTENDED = /[\r\ufeff\ufffd]/;
/** Entries that show a store: ours, or etcd's. */
const STORE_ENTRIES = [IDENTITY_FILE, join('member', 'snap')];

/**
 * Returns a warning if the directory holds a store but seems to be misspelled. Otherwise returns null.
 * @throws DirectoryError  if it holds no store, and seems to be misspelled
 */
export async function checkLookAlike(given: string | DataPath): Promise<string | null> {
  const directory = dataPath(given);
  const path = directory.name;
  const isUsed = await holdsStore(directory.path);
  const cleaned = clean(path);
  if (isUsed && path === cleaned && /^[ -~]*$/.test(path)) return null; // spares an ordinary start the listings
  const other = await findLookAlike(directory, cleaned);
  const isSuspect = NEVER_INTENDED.test(path) || (isUsed && path !== path.trim());
  if (other === null && !isSuspect) return null;
  const cause = describeCause(path + (other ?? ''));
  const subject = `the data directory ${quote(path)}`;
  const meant = cleaned === path ? 'is probably misspelled' : `probably stands for ${quote(cleaned)}`;
  if (!isUsed) {
    const found = other === null ? meant : `looks like ${quote(other)}, which holds one`;
    const remedy = 'Nothing was created. Correct the setting, rename the existing directory, or choose a distinct name';
    throw new DirectoryError('directoryUnusable', `${subject} holds no store, and ${found}: ${cause}. ${remedy}`);
  }
  if (other === null)
    return `${subject} is opened, but ${meant}: ${cause}. Stop the member, rename the directory, and correct the setting`;
  const remedy = 'Find out which has the right data, and move the other away';
  return `${subject} is opened, but looks like ${quote(other)}, which holds another store: ${cause}. ${remedy}`;
}

function clean(path: string): string {
  const visible = path.replace(INVISIBLE, '').trim();
  return visible.replace(/^(["'])(.+)\1$/, '$2');
}

/** Returns a path that looks like the directory's name, and holds another store. */
async function findLookAlike(directory: DataPath, cleaned: string): Promise<string | null> {
  const absolute = (path: string): string => resolve(directory.base, path);
  const { root } = parse(cleaned);
  let candidates = [root];
  for (const name of normalize(cleaned).slice(root.length).split(sep)) {
    const next: string[] = [];
    for (const parent of candidates) {
      const names = new Set([name, ...(await entriesLike(absolute(parent), name))]);
      next.push(...[...names].map((each) => join(parent, each)));
    }
    candidates = next;
  }
  // A setting that ends in a slash turns its carriage return into a subdirectory.
  for (const candidate of candidates.flatMap((each) => [each, join(each, '\r')])) {
    const path = absolute(candidate);
    if (!(await holdsStore(path))) continue;
    if (!isSameDirectory(path, absolute(directory.name)) && !isSameDirectory(path, directory.path)) return candidate;
  }
  return null;
}

async function entriesLike(directory: string, name: string): Promise<string[]> {
  const wanted = appearanceOf(name);
  const withoutAccents = (text: string): string => text.replace(/[^ -~]+/g, GARBLED);
  const entries = await readdir(directory).catch(() => []);
  return entries.filter((entry) => {
    const found = appearanceOf(entry);
    return (found + wanted).includes(GARBLED) ? withoutAccents(found) === withoutAccents(wanted) : found === wanted;
  });
}

function appearanceOf(name: string): string {
  return clean(name).replace(/\s/g, ' ').normalize('NFC');
}

async function holdsStore(directory: string): Promise<boolean> {
  for (const entry of STORE_ENTRIES) if (await stat(join(directory, entry)).catch(() => null)) return true;
  return false;
}

/**
 * Whether two absolute paths lead to one directory now. Another process may have created the store since an earlier look. The
 * directories are compared, and not their identity files, because each start replaces that file.
 */
function isSameDirectory(one: string, other: string): boolean {
  if (one === other) return true; // inodes are unstable on some mounts
  const idOf = (path: string): string => {
    const { dev, ino } = statSync(path, { bigint: true });
    return `${dev}:${ino}`;
  };
  try {
    return idOf(one) === idOf(other);
  } catch {
    return false;
  }
}

function describeCause(paths: string): string {
  if (paths.includes('\r')) return '\\r is a carriage return, as left by a file with CRLF line ends';
  if (paths.includes(GARBLED)) return '\\ufffd comes from a setting that is not UTF-8, such as one in Latin-1';
  return 'the paths differ only in spaces, quotes, invisible characters or the encoding of accents';
}

/** Quotes a path, and escapes the characters that cannot be seen or told apart. */
function quote(path: string): string {
  const hidden = /[[\p{C}\p{M}\p{Z}\p{Default_Ignorable_Code_Point}\ufffd]--[ ]]/gv;
  return JSON.stringify(path).replace(hidden, (each) => `\\u${each.codePointAt(0)?.toString(16).padStart(4, '0')}`);
}
