// Runs first in the scripts of package.json, on whatever Node the machine has, and installs what is missing:
//   (no argument)  what running needs, a tenth of everything
//   studio         also the libraries and the bundler, which the studio needs when it runs from the sources
//   all            everything, as for `npm test`
//   tools          everything, for a script that runs none of our TypeScript, and so works on any Node
// Except with `tools`, it also installs Node 24 if the machine's own Node is too old, and fails if it cannot.
//
// A script calls this in parentheses. Otherwise its shell would remember where `node` was, and miss the installed one.
// It then starts its program with `exec`, because npm passes a SIGTERM only to the shell. See `provideExec` for Windows.
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

const IS_WINDOWS = process.platform === 'win32';
const STUDIO_PACKAGES = ['preact', '@preact/signals', '@preact/signals-core', 'htm', 'marked', 'rollup'];

const needs = process.argv[2];
const root = new URL('..', import.meta.url);
const read = (path) => JSON.parse(readFileSync(new URL(path, root), 'utf8'));
const isThere = (path) => existsSync(new URL(path, root));

// npm lists here what it has installed, in the form of the lock file; it removes the list while it works.
const installed = 'node_modules/.package-lock.json';
const found = isThere(installed) ? read(installed).packages : {};
// Keep installed development dependencies, so that alternating between tests and runs does not reinstall them.
const isWhole = 'node_modules/typescript' in found || needs === 'all' || needs === 'tools';
const isMissing = ([path, { version, dev, optional }]) =>
  path !== '' && !optional && (isWhole || !dev) && found[path]?.version !== version;
// `--include=dev` overrides NODE_ENV=production.
const selection = isWhole ? '--include=dev' : '--omit=dev';
// `npm ci` empties node_modules, and Windows cannot delete a program that is running.
const isNodeInUse = IS_WINDOWS && process.execPath.startsWith(fileURLToPath(new URL('node_modules', root)));
const install = isNodeInUse ? ['install', '--no-save'] : ['ci'];
if (Object.entries(read('package-lock.json').packages).some(isMissing)) npm([...install, selection]);

const { devDependencies } = read('package.json');
const needsNode = needs !== 'tools' && !hasPinnedNode() && !runsTypeScript(versionOnPath());
const libraries = needs === 'studio' ? STUDIO_PACKAGES : [];
// npm removes the development dependencies that the command does not name, so it names an installed Node again.
const names = [...(needsNode || hasPinnedNode() ? ['node'] : []), ...libraries];
if (names.some((name) => versionOf(name) !== devDependencies[name]))
  npm(['install', '--no-save', '--save-prod', selection, ...names.map((name) => `${name}@${devDependencies[name]}`)]);
// The package `node` gets its binary from an install script, which an earlier installation may have skipped.
if (needsNode && !hasPinnedNode()) npm(['rebuild', 'node']);
if (needsNode && !hasPinnedNode()) exitWithoutNode();
if (IS_WINDOWS) provideExec();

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

function hasPinnedNode() {
  return isThere('node_modules/.bin/node');
}

/** The script's next command gets this Node. This process may run on a pinned one that `npm ci` has just removed. */
function versionOnPath() {
  const { stdout } = spawnSync('node --version', { shell: true, encoding: 'utf8' });
  return stdout.trim().replace(/^v/, '');
}

function exitWithoutNode() {
  console.error(`coterie: a checkout needs Node 24.3 or later, and this is Node ${versionOnPath()}.
npm did not run the install script of the package "node", which provides Node 24. The usual cause is ignore-scripts.
Install Node 24 yourself, or run that one script with this command. Then try again.
  npm rebuild node --ignore-scripts=false`);
  process.exit(1);
}

/** Node 24 runs our sources as they are, from 24.3 on without a warning. */
function runsTypeScript(version) {
  const [major, minor] = version.split('.').map(Number);
  return major > 24 || (major === 24 && minor >= 3);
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
