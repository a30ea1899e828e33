/** Reads the source files of a solution's directory, for the studio's source panel. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import type { SolutionInfo } from '../../studio/lab/solution.ts';

const SOURCE =
  /\.(?:py|[cm]?[jt]s|go|rs|java|kt|scala|cs|c|cc|cpp|h|hpp|rb|pl|php|lua|exs?|erl|hs|ml|clj|swift|zig|sh)$|^(?:pom\.xml|go\.mod)$/;
/** Hidden directories, dependencies and build output. */
const SKIPPED = /^(?:\..*|node_modules|__pycache__|venv|vendor|target|build|dist)$/;
const DEPTH_MAX = 10;
const DIRECTORIES_MAX = 200;
const FILES_MAX = 100;
const FILE_BYTES_MAX = 512 * 1024;

/** Returns the source files: `solution.*` first, and then breadth-first. Symbolic links are not followed. */
export function readSolutionFiles(directory: string): SolutionInfo['files'] {
  const files: { name: string; text: string }[] = [];
  const folders = [''];
  for (const folder of folders) {
    for (const entry of unlessFailing(() => readdirSync(join(directory, folder), { withFileTypes: true })) ?? []) {
      const name = folder + entry.name;
      if (SKIPPED.test(entry.name)) continue;
      const mayDescend = name.split('/').length <= DEPTH_MAX && folders.length < DIRECTORIES_MAX;
      if (entry.isDirectory() && mayDescend) folders.push(`${name}/`);
      if (!entry.isFile() || !SOURCE.test(name) || files.length === FILES_MAX) continue;
      const path = join(directory, name);
      const text = unlessFailing(() => (statSync(path).size > FILE_BYTES_MAX ? null : readFileSync(path, 'utf8')));
      if (text !== null) files.push({ name: name.replace(/^src\/main\/java\//, ''), text });
    }
  }
  const isMain = ({ name }: { readonly name: string }): number => Number(/^solution\./i.test(name));
  return files.toSorted((a, b) => isMain(b) - isMain(a));
}

/** Returns null if `read` throws. A file may be unreadable, or an editor may be replacing it. */
function unlessFailing<T>(read: () => T): T | null {
  try {
    return read();
  } catch {
    return null;
  }
}
