/** Chooses the test files for the paths and flags of `npm test`. */
import { globSync, readFileSync, statSync } from 'node:fs';
import { relative, resolve, sep } from 'node:path';

export const SUITES = ['unit', 'e2e', 'long'] as const;
export type Suite = (typeof SUITES)[number];

/**
 * The quick run has the tests in `src/` without the first of these lines, and the other tests with the second.
 * A long file is never in the quick run. With the second line, it is in every round of CI.
 */
const SLOW = /^\/\/ Slow: /m;
const GUARD = /^\/\/ Guard: /m;
const END_TO_END = /^test\/(e2e|clients)\//;
/** Slow files start first, so that no file runs alone at the end. `node --test` would sort alphabetically. */
const ORDER = [
  /^test\/(course|release)\/.*long|e2e\/\w+\/(install|released-data|upgrade)/,
  /^test\/(monitoring|soak)\/.*long|e2e\/package\/(clone|compiled|from-git|other-toolchains)\./,
  /e2e\/\w+\/(coordination|tour)\.|admin-fuzz|simulation\/seeds\.|^test\/(api|etcd-users|real-nodes)\//,
  /^src\/protocols\/(mistakes|sharded-store\/.*)\.long|facade\/examples\.long|programs\/shop\.long/,
  /^src\/(store\/(client|recipes|facade|console|embedded|server)|protocols|cli)\/(?!.*\.long\.)|^test\/simulation\/(?!.*\.long\.)/,
  END_TO_END,
  /^test\/|^src\/(store\/sharding|replication|runtimes\/host)\//,
  /^src\/store\//,
  /./,
];

export interface Selection {
  /** Paths relative to the project, in the order in which the files start. */
  readonly files: string[];
  /** Number of long files that the paths cover but the suites leave out. */
  readonly omittedLong: number;
}

export function suiteOf(file: string): Suite {
  return file.endsWith('.long.test.ts') ? 'long' : END_TO_END.test(file) ? 'e2e' : 'unit';
}

/**
 * Selects the files of `suites` under `paths`, which are relative to `from`. A test file that is named is selected
 * whatever its suite, and a source file stands for the tests of the same name. Throws if a path selects nothing.
 */
export function select(paths: readonly string[], from: string, suites: readonly Suite[]): Selection {
  const all = globSync('**/*.test.ts', { exclude: ['**/node_modules', 'dist'] }).map(withSlashes);
  const selected = new Set<string>();
  const covered = new Set<string>();
  for (const typed of paths) {
    const path = withSlashes(relative('.', resolve(from, typed)));
    const found = testsOf(path, all, typed);
    const wanted = found.filter((file) => file === path || suites.includes(suiteOf(file)));
    if (wanted.length === 0) {
      throw new Error(
        found.every((file) => suiteOf(file) === 'long')
          ? `"${typed}" has only long tests; add --long to run them`
          : `"${typed}" has no ${suites.join(' or ')} tests`,
      );
    }
    for (const file of found) covered.add(file);
    for (const file of wanted) selected.add(file);
  }
  const rank = (file: string): number => ORDER.findIndex((pattern) => pattern.test(file));
  return {
    files: [...selected].sort((a, b) => rank(a) - rank(b) || a.localeCompare(b)),
    omittedLong: [...covered].filter((file) => !selected.has(file) && suiteOf(file) === 'long').length,
  };
}

/** In alphabetical order, the real processes of test/e2e start late, and find their modules compiled. */
export function onlyQuick(files: readonly string[]): string[] {
  return files.filter(isInQuickRun).sort();
}

export function withoutQuick(files: readonly string[]): string[] {
  const rest = files.filter((file) => !isInQuickRun(file));
  if (rest.length === 0) throw new Error('--skip-quick leaves no test to run');
  return rest;
}

export function isMarkedAsGuard(file: string): boolean {
  return GUARD.test(readFileSync(file, 'utf8'));
}

function isInQuickRun(file: string): boolean {
  if (suiteOf(file) === 'long') return false;
  return file.startsWith('src/') ? !SLOW.test(readFileSync(file, 'utf8')) : isMarkedAsGuard(file);
}

function testsOf(path: string, all: readonly string[], typed: string): string[] {
  const stats = statSync(resolve(path), { throwIfNoEntry: false });
  if (stats === undefined) throw new Error(`no such file or folder: "${typed}"`);
  if (stats.isDirectory()) {
    const found = all.filter((file) => path === '' || file.startsWith(`${path}/`));
    if (found.length === 0) throw new Error(`"${typed}" holds no test files (*.test.ts) of this project`);
    return found;
  }
  const stem = path.replace(/\.ts$/, '');
  const found = all.filter((file) => [path, `${stem}.test.ts`, `${stem}.long.test.ts`].includes(file));
  if (found.length === 0) throw new Error(`"${typed}" has no test file of the same name; name its folder instead`);
  return found;
}

function withSlashes(path: string): string {
  return path.replaceAll(sep, '/');
}
