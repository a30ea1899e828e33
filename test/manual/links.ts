/** Checks the links between the repository's pages, as GitHub and the site resolve them. */
import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { join, posix } from 'node:path';
import { globPaths } from '../support/glob.ts';
import { ROOT } from '../support/paths.ts';
import { read } from './pages.ts';

const LINK = /\]\((?!https?:)([\w./-]*)(?:#([\w-]+))?\)/g;
const FILES = committedFiles();

/**
 * Lists the files that a commit of the working tree would have. A file that git ignores is missing on GitHub, even if a
 * build has left it here. A copy of the sources without git's directory counts as committed.
 */
function committedFiles(): string[] {
  if (!existsSync(join(ROOT, '.git')))
    return globPaths(['**', '.*', '.{ci,github}/**'], { cwd: ROOT, exclude: ['**/node_modules', '**/dist'] });
  // In a container, the checkout often belongs to another user.
  const words = ['-c', 'safe.directory=*', 'ls-files', '-z', '--cached', '--others', '--exclude-standard'];
  const listed = execFileSync('git', words, { cwd: ROOT, encoding: 'utf8', maxBuffer: 1e8 }).split('\0');
  return listed.filter((file) => file !== '' && existsSync(join(ROOT, file)));
}

export function committedPages(): string[] {
  return FILES.filter((file) => file.endsWith('.md'));
}

/** Returns the links of a page, each with the path of its target from the root of the checkout. */
export function linksOf(page: string): { link: string; path: string; anchor?: string }[] {
  return Array.from(withoutCode(read(page)).matchAll(LINK), ([link, path, anchor]) => ({
    link,
    path: path === '' ? page : posix.join(posix.dirname(page), path),
    anchor,
  }));
}

export function deadLinks(): string[] {
  return committedPages().flatMap((page) =>
    linksOf(page)
      .filter(({ path, anchor }) => isDead(path, anchor))
      .map(({ link }) => `${page}: ${link}`),
  );
}

export function isDead(path: string, anchor?: string): boolean {
  const folder = posix.join(path, '/');
  if (!FILES.some((file) => file === path || file.startsWith(folder))) return true;
  return anchor !== undefined && path.endsWith('.md') && !anchorsOf(read(path)).includes(anchor);
}

/** The anchors that GitHub gives to the headings of a page. */
function anchorsOf(text: string): string[] {
  const headings = withoutCode(text).match(/(?<=^#+ ).*/gm) ?? [];
  return headings.map((heading) =>
    heading
      .toLowerCase()
      .replaceAll(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

function withoutCode(text: string): string {
  return text.replaceAll(/^ *```.*?^ *```/gms, '');
}
