import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { ROOT } from '../../support/paths.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

/** Runs a program with a faked Node version, and returns its error output. */
function onNode(version: string, program: string): string {
  const pretence = `data:text/javascript,process = Object.create(process, { versions: { value: { node: '${version}' } } })`;
  return spawnSync(process.execPath, ['--import', pretence, program], { encoding: 'utf8' }).stderr;
}

describe('on a Node that is too old', () => {
  const REFUSAL = 'coterie needs Node 26.0 or later, and this is Node 24.21.0: install a newer one\n';

  it('on an outdated Node, the CLI and the npm scripts name the required version in one line', () => {
    for (const program of ['bin/coterie.cjs', 'scripts/ensure-installed.js'])
      assert.equal(onNode('24.21.0', join(ROOT, program)), REFUSAL);
  });

  it('on an outdated Node, the library names the required version', () => {
    const library = join(ROOT, 'src/exports/coterie.ts');
    assert.ok(onNode('24.21.0', library).includes(`Error: ${REFUSAL}`));
    assert.equal(onNode('26.0.0', library), '');
  });
});

/** Returns a checkout whose `npm` is a stand-in, and a function that runs `ensure-installed.js` there. */
function fakeCheckout(t: TestContext) {
  const directory = temporaryDirectory(t);
  for (const file of ['package.json', 'package-lock.json', 'scripts/ensure-installed.js', 'bin/check-node.cjs'])
    cpSync(join(ROOT, file), join(directory, file));
  writeFileSync(join(directory, 'bin/npm'), PRETENDED_NPM, { mode: 0o755 });
  const log = join(directory, 'log');

  /** Returns the npm commands of a run, which must succeed. */
  function commands(...typed: readonly string[]): string[] {
    writeFileSync(log, '');
    const env = { PATH: [join(directory, 'bin'), process.env['PATH']].join(delimiter) };
    const script = join(directory, 'scripts/ensure-installed.js');
    const { status, stderr } = spawnSync(process.execPath, [script, ...typed], { encoding: 'utf8', env });
    assert.equal(status, 0, stderr);
    return readFileSync(log, 'utf8').split('\n').slice(0, -1);
  }

  function changeLockFile(): void {
    const lock = join(directory, 'package-lock.json');
    writeFileSync(lock, readFileSync(lock, 'utf8').replace(/(?<="node_modules\/lmdb": \{\s*"version": ")\d/, '99'));
  }

  return { directory, commands, changeLockFile };
}

it('npm scripts install missing dependencies: all for tests, and only production ones to run', (t) => {
  const { directory, commands, changeLockFile } = fakeCheckout(t);
  assert.deepEqual(commands(), ['ci --omit=dev'], 'to run');
  assert.deepEqual(commands(), [], 'to run again');
  assert.deepEqual(commands('all'), ['ci --include=dev'], 'to test');
  assert.deepEqual([...commands(), ...commands('all')], [], 'by turns');
  changeLockFile();
  assert.deepEqual(commands(), ['ci --include=dev'], 'when the lock file has changed');

  rmSync(join(directory, 'node_modules'), { recursive: true });
  assert.match(commands('studio').join(), /^ci --omit=dev,install --no-save --save-prod --omit=dev preact@/);
  assert.deepEqual([...commands('studio'), ...commands()], [], 'to run the studio again');
  assert.deepEqual(commands('all'), ['ci --include=dev']);
});

it('package.json allows or denies the install script of each dependency, by name', () => {
  const read = (file: string) => JSON.parse(readFileSync(join(ROOT, file), 'utf8'));
  const withScript = Object.entries(read('package-lock.json').packages).filter(([, each]) => each.hasInstallScript);
  // The lock file has no URLs, and without them npm matches no entry that has a version.
  assert.deepEqual(
    new Set(Object.keys(read('package.json').allowScripts)),
    new Set(withScript.map(([path]) => path.split('node_modules/').at(-1))),
  );
});

it('every npm script first installs what it needs, so that it works in a fresh clone', () => {
  const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const others = Object.keys(scripts).filter((name) => !scripts[name].startsWith('node scripts/ensure-installed.js'));
  assert.deepEqual(others, ['prepack', 'prepare']); // these call `build`
});

it('the npm scripts use no syntax that cmd.exe lacks, and `exec` only after the step that provides it', () => {
  const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  for (const script of Object.values(scripts)) {
    const rest = script.replace(/^node scripts\/ensure-installed\.js[ \w]* && exec /, '').replace(/".*?"/g, '');
    assert.doesNotMatch(rest, /\bexec\b|[';$]|(?:^|&& )\w+=/);
  }
});

/** Source of a fake npm that logs its arguments, and creates the files that a real install would leave. */
const PRETENDED_NPM = `#!${process.execPath}
import { appendFileSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
const typed = process.argv.slice(2).filter((word) => !/^--(no-fund|no-audit|loglevel.*)$/.test(word));
appendFileSync('log', typed.join(' ') + '\\n');
const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8'));
const isInstalled = ([, { dev, optional }]) => !optional && !(dev && typed.includes('--omit=dev'));
if (typed[0] === 'ci') rmSync('node_modules', { recursive: true, force: true });
mkdirSync('node_modules/.bin', { recursive: true });
if (typed[0] === 'ci') {
  const installed = Object.fromEntries(Object.entries(packages).filter(isInstalled));
  writeFileSync('node_modules/.package-lock.json', JSON.stringify({ packages: installed }));
}
if (typed[0] === 'install') {
  const installed = JSON.parse(readFileSync('node_modules/.package-lock.json', 'utf8'));
  for (const [, name, version] of typed.join(' ').matchAll(/(\\S+)@(\\S+)/g))
    installed.packages['node_modules/' + name] = { version };
  writeFileSync('node_modules/.package-lock.json', JSON.stringify(installed));
}
`;
