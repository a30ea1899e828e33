/** Builds the package once for all tests that need its `dist`. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { cpSync, existsSync, globSync, mkdirSync, mkdtempSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

const ROOT = join(import.meta.dirname, '..');
const BUILDS = join(ROOT, '.tmp/builds');
/** All that a build reads. The lock file stands for the tools and the bundled libraries. */
const INPUTS = ['{src,scripts,bin}/**/*.{ts,js,cjs,json,html,css,txt}', '{package,tsconfig}*.json'];

/** Copies the built code of the current sources to `directory`. */
export function copyBuild(directory: string): void {
  const build = join(BUILDS, digestOfInputs());
  if (!existsSync(build)) {
    mkdirSync(BUILDS, { recursive: true });
    const incomplete = mkdtempSync(`${build}-`);
    try {
      execFileSync(process.execPath, [join(ROOT, 'scripts/build.js'), incomplete]);
      renameSync(incomplete, build);
    } catch (error) {
      rmSync(incomplete, { recursive: true });
      if (!existsSync(build)) throw error; // else another test file was faster
    }
  }
  cpSync(build, directory, { recursive: true });
}

function digestOfInputs(): string {
  const digest = createHash('sha1');
  for (const file of globSync(INPUTS, { cwd: ROOT }).sort())
    digest.update(`${file}\0`).update(readFileSync(join(ROOT, file)));
  return digest.digest('hex').slice(0, 12);
}
