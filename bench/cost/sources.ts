/** The sources of the working tree or of a commit. Both run with this checkout's Node and dependencies. */
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, renameSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { usageError } from '../flags.ts';

export const WORKING_TREE: string = join(import.meta.dirname, '../..');
/** Below the checkout, where imports of dependencies resolve. */
const COMMITS = join(WORKING_TREE, '.tmp/commits');

/** Returns a directory with the files of a commit. */
export function extractCommit(name: string): string {
  const words = ['rev-parse', '--verify', '--quiet', '--end-of-options', `${name}^{commit}`];
  const { status, stdout } = spawnSync('git', words, { cwd: WORKING_TREE, encoding: 'utf8' });
  if (status !== 0) usageError(`--against must name a commit of this repository (got "${name}")`);
  const commit = stdout.trim();
  const directory = join(COMMITS, commit);
  if (existsSync(directory)) return directory;
  mkdirSync(COMMITS, { recursive: true });
  const incomplete = mkdtempSync(`${directory}-`);
  const archive = execFileSync('git', ['archive', commit, '.', ':!test', ':!docs'], {
    cwd: WORKING_TREE,
    maxBuffer: Number.POSITIVE_INFINITY,
  });
  execFileSync('tar', ['-xf', '-', '-C', incomplete], { input: archive });
  renameSync(incomplete, directory);
  return directory;
}

/** Returns the URL of the source file of one of the package's entry points. */
export function entryPoint(tree: string, name: '.' | './testing'): string {
  const { exports } = JSON.parse(readFileSync(join(tree, 'package.json'), 'utf8'));
  const file: string | undefined = exports?.[name]?.['coterie-source'];
  if (file === undefined) throw new Error(`the package has no entry point "${name}"`);
  return pathToFileURL(join(tree, file)).href;
}
