// Runs first in the scripts of package.json, refuses a Node that is too old, and installs what is missing:
//   (no argument)  what running needs, a tenth of everything
//   studio         also the libraries and the bundler, which the studio needs when it runs from the sources
//   all            everything, as for `npm test`
//
// A script then starts its program with `exec`, because npm passes a SIGTERM only to the shell. See `provideExec` for
// Windows.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';

const STUDIO_PACKAGES = ['preact', '@preact/signals', '@preact/signals-core', 'htm', 'marked', 'rollup'];

try {
  await import('../bin/check-node.cjs');
} catch (error) {
  console.error(error.message);
  process.exit(1);
}

const needs = process.argv[2];
const root = new URL('..', import.meta.url);
const read = (path) => JSON.parse(readFileSync(new URL(path, root), 'utf8'));
const isThere = (path) => existsSync(new URL(path, root));

// npm lists here what it has installed, in the form of the lock file; it removes the list while it works.
const installed = 'node_modules/.package-lock.json';
const found = isThere(installed) ? read(installed).packages : {};
// Keep installed development dependencies, so that alternating between tests and runs does not reinstall them.
const isWhole = 'node_modules/typescript' in found || needs === 'all';
const isMissing = ([path, { version, dev, optional }]) =>
  path !== '' && !optional && (isWhole || !dev) && found[path]?.version !== version;
// `--include=dev` overrides NODE_ENV=production.
const selection = isWhole ? '--include=dev' : '--omit=dev';
if (Object.entries(read('package-lock.json').packages).some(isMissing)) npm(['ci', selection]);

const { devDependencies } = read('package.json');
const names = needs === 'studio' ? STUDIO_PACKAGES : [];
if (names.some((name) => versionOf(name) !== devDependencies[name]))
  npm(['install', '--no-save', '--save-prod', selection, ...names.map((name) => `${name}@${devDependencies[name]}`)]);
if (process.platform === 'win32') provideExec();

/** cmd.exe has no `exec`, so this puts a batch file of that name on the scripts' PATH, which runs its arguments. */
function provideExec() {
  const file = new URL('node_modules/.bin/exec.cmd', root);
  if (existsSync(file)) return;
  mkdirSync(new URL('.', file), { recursive: true });
  writeFileSync(file, '@%*\r\n');
}

function versionOf(name) {
  return isThere(installed) ? read(installed).packages[`node_modules/${name}`]?.version : undefined;
}

function npm(typed) {
  console.error(`coterie: installing dependencies (npm ${typed.join(' ')}) ...`);
  const run = spawnSync(`npm ${typed.join(' ')} --no-fund --no-audit --loglevel=error`, {
    shell: true, // on Windows, npm is a batch file
    cwd: root,
    // `npm pack --dry-run` passes its flag on, and still has to build.
    env: { ...process.env, npm_config_dry_run: 'false' },
    // Standard output belongs to the command that follows, which may be asked for --json.
    stdio: ['ignore', 2, 2],
  });
  if (run.status === 0) return;
  if (run.status === null) console.error(run.error?.message ?? `npm was killed by ${run.signal}`);
  console.error(`coterie: npm ${typed[0]} failed; fix the error above and run the command again`);
  process.exit(run.status ?? 1);
}
