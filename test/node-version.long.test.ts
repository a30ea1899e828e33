import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { describe, it } from 'node:test';
import { ROOT } from './support/paths.ts';

/** Returns what a program complains of on this Node when it says that it is another one. */
function onNode(version: string, program: string, typed: readonly string[] = [], path = process.env['PATH']): string {
  const pretence = `data:text/javascript,process = Object.create(process, { versions: { value: { node: '${version}' } } })`;
  const env = { ...process.env, PATH: path };
  return spawnSync(process.execPath, ['--import', pretence, program, ...typed], { encoding: 'utf8', env }).stderr;
}

describe('on a Node that is too old', () => {
  it('the command says which one is needed, in one line', () => {
    assert.equal(
      onNode('22.17.1', join(ROOT, 'bin/coterie.cjs')),
      'coterie needs Node 22.18 or later, and this is Node 22.17.1: install a newer one\n',
    );
  });

  it('so does the library', () => {
    const library = join(ROOT, 'src/exports/coterie.ts');
    assert.match(onNode('20.20.2', library), /Error: coterie needs Node 22\.18 or later, and this is Node 20\.20\.2/);
    assert.equal(onNode('22.18.0', library), '');
  });
});

it('what is missing is installed: all to test, little to run, and Node itself where it is too old', () => {
  const directory = mkdtempSync(join(tmpdir(), 'coterie-install-'));
  try {
    for (const file of ['package.json', 'package-lock.json', 'scripts/ensure-installed.js']) {
      cpSync(join(ROOT, file), join(directory, file));
    }
    mkdirSync(join(directory, 'bin'));
    writeFileSync(join(directory, 'bin/npm'), PRETENDED_NPM, { mode: 0o755 });
    const path = [join(directory, 'bin'), process.env['PATH']].join(delimiter);
    const script = join(directory, 'scripts/ensure-installed.js');
    const log = join(directory, 'log');
    /** Which npm commands it runs. */
    const commands = (version: string, ...typed: readonly string[]): string[] => {
      writeFileSync(log, '');
      onNode(version, script, typed, path);
      return readFileSync(log, 'utf8').split('\n').slice(0, -1);
    };

    assert.deepEqual(commands('24.3.0'), ['ci --omit=dev'], 'to run');
    assert.deepEqual(commands('24.3.0'), [], 'to run again');
    assert.deepEqual(commands('24.3.0', 'all'), ['ci --include=dev'], 'to test');
    assert.deepEqual([...commands('24.3.0'), ...commands('24.3.0', 'all'), ...commands('20.0.0')], [], 'by turns');
    const lock = join(directory, 'package-lock.json');
    writeFileSync(lock, readFileSync(lock, 'utf8').replace(/(?<="node_modules\/lmdb": \{\s*"version": ")\d/, '99'));
    assert.deepEqual(commands('24.3.0'), ['ci --include=dev'], 'when the lock file has changed');

    rmSync(join(directory, 'node_modules'), { recursive: true });
    const [first, second, ...others] = commands('20.0.0');
    assert.deepEqual([first, others], ['ci --omit=dev', []]);
    assert.match(second ?? '', /^install --no-save --save-prod --omit=dev node@24\.\d+\.\d+$/);
    assert.deepEqual(commands('20.0.0'), []);
    assert.match(commands('24.3.0', 'studio').join(), /^install --no-save --save-prod --omit=dev node@\S+ preact@/);
    assert.deepEqual([...commands('24.3.0', 'studio'), ...commands('24.3.0')], [], 'to run the studio again');
    assert.deepEqual(commands('20.0.0', 'all'), ['ci --include=dev']);
  } finally {
    rmSync(directory, { recursive: true });
  }
});

it('the npm scripts use no syntax that cmd.exe lacks, and `exec` only after the step that provides it', () => {
  const { scripts } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  for (const script of Object.values(scripts)) {
    const rest = script.replace(/^\(node scripts\/ensure-installed\.js[ \w]*\) && exec /, '').replace(/".*?"/g, '');
    assert.doesNotMatch(rest, /\bexec\b|[';$]|(?:^|&& )\w+=/);
  }
});

/** Notes what it is asked for, and leaves the marks of it. */
const PRETENDED_NPM = `#!${process.execPath}
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
const typed = process.argv.slice(2).filter((word) => !/^--(no-fund|no-audit|loglevel.*)$/.test(word));
appendFileSync('log', typed.join(' ') + '\\n');
const { packages } = JSON.parse(readFileSync('package-lock.json', 'utf8'));
const isInstalled = ([, { dev, optional }]) => !optional && !(dev && typed.includes('--omit=dev'));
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
if (!typed.includes('--omit=dev') || typed[0] === 'install') writeFileSync('node_modules/.bin/node', '');
`;
