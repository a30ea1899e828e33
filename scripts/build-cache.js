/** Keeps one build of each version of the sources, for tests and benchmarks. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';

const ROOT = fileURLToPath(new URL('..', import.meta.url));
/** These folders and files are all that a build reads. The lock file stands for the tools and the bundled libraries. */
const INPUT_FOLDERS = ['src', 'scripts', 'bin'];
const INPUT_FILES = /^(?:package|tsconfig).*\.json$/;

/** Returns the directory in `cache` that holds the build of the current sources, after building it if it is missing. */
export function cachedBuild(cache) {
  const build = join(cache, digestOfInputs());
  if (existsSync(build)) return build;
  mkdirSync(cache, { recursive: true });
  const incomplete = mkdtempSync(`${build}-`);
  try {
    const env = { ...process.env, COTERIE_BUILD_CACHE: undefined };
    execFileSync(process.execPath, [join(ROOT, 'scripts/build.js'), incomplete], { env });
    renameSync(incomplete, build);
  } catch (error) {
    rmSync(incomplete, { recursive: true });
    if (!existsSync(build)) throw error; // else another process was faster
  }
  return build;
}

export function digestOfInputs() {
  const inputs = [...INPUT_FOLDERS.flatMap(filesIn), ...readdirSync(ROOT).filter((name) => INPUT_FILES.test(name))];
  const digest = createHash('sha1');
  for (const file of inputs.sort()) digest.update(`${file}\0`).update(readFileSync(join(ROOT, file)));
  return digest.digest('hex').slice(0, 12);
}

function filesIn(folder) {
  const paths = readdirSync(join(ROOT, folder), { recursive: true, encoding: 'utf8' }).map((path) =>
    join(folder, path),
  );
  return paths.filter((path) => statSync(join(ROOT, path)).isFile());
}
