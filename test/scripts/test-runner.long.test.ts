// Needs its own process: it changes the working directory.
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { roundCount } from '../../scripts/test/rounds.ts';
import { select } from '../../scripts/test/select.ts';
import { until } from '../support/until.ts';

const RUNNER = join(import.meta.dirname, '../../scripts/test.ts');
const project = mkdtempSync(join(tmpdir(), 'coterie-runner-'));
process.chdir(project);
after(() => rmSync(project, { recursive: true, force: true }));

function write(path, text) {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
}

const testFile = (name, body = '') => `import { test } from 'node:test';\ntest(${name}, () => {${body}});\n`;
write('package.json', JSON.stringify({ type: 'module', scripts: { types: 'echo wrong types && exit 3' } }));
write('src/queue/job.ts', `export const title = 'a job runs';`);
write('src/queue/job.test.ts', `import { title } from './job.ts';\n${testFile('title')}`);
write('src/queue/job.long.test.ts', testFile(`'many jobs run'`));
write('src/queue/untested.ts', '');
write('src/queue-2/broken.test.ts', testFile(`'it breaks'`, `throw new Error('broken\\u2028\\u2029')`));
write('test/soak/soak.long.test.ts', testFile(`'it lasts'`));
write('docs/page.md', '');

// Node runs no files from inside a test's own process, which it recognizes by NODE_TEST_CONTEXT.
const env = { ...process.env, NODE_TEST_CONTEXT: undefined, INIT_CWD: project };

function npmTest(...args) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [RUNNER, ...args], { env, encoding: 'utf8' });
  return { status, output: stdout + stderr };
}

test('paths select folders, test files, and the tests of source files', () => {
  const short = 'src/queue/job.test.ts';
  const long = 'src/queue/job.long.test.ts';
  assert.deepEqual(select(['src/queue/'], '.', ['unit']), { files: [short], omittedLong: 1 });
  assert.deepEqual(select(['src/queue', short], '.', ['unit', 'long']), { files: [long, short], omittedLong: 0 });
  assert.deepEqual(select([join(project, long)], '.', ['unit']).files, [long]);
  assert.deepEqual(select(['job.ts'], 'src/queue', ['unit']).files, [short]);
  assert.deepEqual(select(['.'], '.', ['long']).files, ['test/soak/soak.long.test.ts', long]);
});

test('a path that selects nothing is an error, also beside one that does', () => {
  for (const [path, message] of [
    ['src/qeueu', /no such file or folder: "src\/qeueu"/],
    ['docs', /"docs" holds no test files/],
    ['..', /holds no test files/],
    ['src/queue/untested.ts', /has no test file of the same name/],
    ['test/soak', /has only long tests; add --long/],
  ])
    assert.throws(() => select(['src/queue', path], '.', ['unit', 'e2e']), message);
});

test('a wrong flag, suite or pattern is a usage error', () => {
  for (const [args, message] of [
    [['--lnog'], /Unknown option '--lnog'/],
    [['--only', 'short'], /--only must be one of unit, e2e, long/],
    [['--timeout', '5s'], /--timeout must be from 1/],
    [['--only', 'long', '--round', '1.5'], /--round must be a whole number .*\(got "1\.5"\)/],
    [['--only', 'long', '--round', '1', '--guards'], /--guards cannot be combined/],
    [['--only', 'long', '--guards'], /leaves no test to run/],
    [['--round', '1'], /use them with npm run test:long/],
    [['--name', '('], /Invalid regular expression/],
  ]) {
    const { status, output } = npmTest(...args);
    assert.equal(status, 2);
    assert.match(output, message);
  }
});

test('the quick run and --skip-quick share no file and miss none, and a path selects from both', (t) => {
  const files = [
    ['guard', 'test/guard.test.ts', '// Guard: the quick run includes this file.'],
    ['slow', 'src/slow.test.ts', '// Slow: the quick run omits this file.'],
    ['other', 'test/other.test.ts', ''],
  ];
  for (const [name, file, mark] of files) {
    write(file, `${mark}\n${testFile(`'${name}'`)}`);
    t.after(() => rmSync(file));
  }
  const passed = ({ output }) => output.match(/(?<=^✔ ).*(?= \()/gm).sort();
  const quick = npmTest('--verbose');
  assert.deepEqual(passed(quick), ['a job runs', 'guard']);
  assert.match(quick.output, /npm run check .* 2 slower test files.*\n +npm run test:long +2 long test files\n$/);
  assert.deepEqual(passed(npmTest('--verbose', '--skip-quick')), ['other', 'slow']);
  assert.deepEqual(passed(npmTest('--verbose', 'src')), ['a job runs', 'slow']);
  rmSync('.tmp', { recursive: true });
});

test('each round runs the guard, and one of the rounds runs each other long file', (t) => {
  write('test/guard.long.test.ts', `// Guard: every round of CI includes this file.\n${testFile(`'guard'`)}`);
  t.after(() => rmSync('test/guard.long.test.ts'));
  const passed = (...flags) =>
    npmTest('--verbose', '--only', 'long', ...flags)
      .output.match(/(?<=^✔ ).*(?= \()/gm)
      .sort();
  const rounds = Array.from({ length: roundCount() }, (_, round) => passed('--round', `${round}`));
  assert.deepEqual(rounds.flat().sort(), [...rounds.map(() => 'guard'), 'it lasts', 'many jobs run']);
  assert.deepEqual(passed('--guards'), ['guard']);
  assert.deepEqual(passed('--skip-guards'), ['it lasts', 'many jobs run']);
  assert.deepEqual(passed(), ['guard', 'it lasts', 'many jobs run']);
  rmSync('.tmp', { recursive: true });
});

test('only --check starts with the static checks', () => {
  const whole = npmTest('--check');
  assert.equal(whole.status, 3);
  assert.match(whole.output, /wrong types/);
  const part = npmTest('src/queue');
  assert.equal(part.status, 0, part.output);
  assert.match(
    part.output,
    /a job runs.*expensive files:\n +[\d.]+ s {2}src\/queue\/job\.test\.ts\n.*ℹ pass 1\n.*Long test files left/s,
  );
});

test('a failing test fails the run, and durations of earlier runs are kept', () => {
  write(
    '.tmp/test-durations.json',
    JSON.stringify({ 'src/queue/job.test.ts': { cpuMs: 7 }, 'deleted.test.ts': { cpuMs: 9 } }),
  );
  assert.equal(npmTest('src/queue-2').status, 1);
  const durations = JSON.parse(readFileSync('.tmp/test-durations.json', 'utf8'));
  assert.deepEqual(Object.keys(durations), ['src/queue-2/broken.test.ts', 'src/queue/job.test.ts']);
});

/** Writes a folder of test files, and runs it. */
function runFolder(t, files, ...flags) {
  t.after(() => rmSync('src/folder', { recursive: true, force: true }));
  const imports = `import assert from 'node:assert';\nimport { after, before, beforeEach, describe, test } from 'node:test';`;
  for (const [name, code] of Object.entries(files)) write(`src/folder/${name}.test.ts`, `${imports}\n${code}`);
  return npmTest('src/folder', ...flags);
}

test("a folder's files share a process, but no hooks and no environment", (t) => {
  const files = {
    a: `globalThis.log = []; beforeEach(() => log.push('each')); after(() => log.push('after')); test('a', () => {});`,
    b: `await import('node:os'); test('b', () => assert.deepEqual(log, ['each', 'after']));`,
    c: `// Needs its own process: it is an example.\ntest('c', () => assert.equal(globalThis.log, undefined));`,
    d: `test('d', () => { process.env.CHANGED = log.length; });`,
    e: `test('e', () => assert.equal(process.env.CHANGED, undefined));`,
  };
  const { status, output } = runFolder(t, files);
  assert.equal(status, 0, output);
  assert.match(output, /ℹ pass 5\n/);
  assert.match(runFolder(t, files, '--isolate').output, /b\.test\.ts: b\n.*\n.*log is not defined/);
});

test('every kind of failure names its file, and the files after it still run', (t) => {
  const broken = {
    assertion: `describe('outer', () => test('inner', () => { console.log('a clue'); assert.fail('wrong'); }));`,
    syntax: 'const;',
    loading: `throw new Error('while loading');`,
    before: `before(() => assert.fail()); test('x', () => {});`,
    after: `after(() => assert.fail()); test('x', () => {});`,
    exit: `test('x', () => process.exit(0));`,
    signal: `test('x', () => process.kill(process.pid, 'SIGKILL'));`,
    code: `test('x', () => { process.exitCode = 3; });`,
    late: `test('x', () => { setTimeout(() => assert.fail('too late'), 400); });`,
    rejection: `test('x', () => { Promise.reject(new Error('unhandled')); });`,
  };
  const healthy = Object.keys(broken).map((name) => [`${name}2`, `test('fine', () => console.log('noise'));`]);
  const { status, output } = runFolder(t, { ...broken, ...Object.fromEntries(healthy) });
  assert.equal(status, 1);
  assert.deepEqual(output.match(/(?<=Run it alone: .*folder\/)\w+/g), Object.keys(broken).sort(), output);
  assert.match(output, /outer > inner\n +test at .*assertion\.test\.ts:3\n.*wrong.*a clue.*too late.*while loading/s);
  assert.doesNotMatch(output, /\bfine|node:internal/);
  const ended = JSON.parse(readFileSync('.tmp/test-durations.json', 'utf8'));
  for (const [name] of healthy) assert(`src/folder/${name}.test.ts` in ended, name);
});

test('a file that reports no test fails, unless a name filter has left its tests out', (t) => {
  const empty = { blank: '', conditional: `if (false) test('x', () => {});`, suite: `describe('x', () => {});` };
  const files = {
    ...empty,
    passing: `test('fine', () => {});`,
    'skipped-suite': `describe('x', { skip: 'no tool' }, () => {});`,
    'skipped-test': `test('x', { skip: 'no tool' }, () => {});`,
  };
  const { status, output } = runFolder(t, files);
  assert.equal(status, 1);
  assert.deepEqual(output.match(/[\w-]+(?=\.test\.ts: the file reported no test)/g), Object.keys(empty), output);
  assert.match(output, /ℹ pass 1\nℹ fail 3\nℹ skipped 2\n/);
  assert.equal(runFolder(t, files, '--name', 'fine').status, 0);
});

test('a crash names its test, and loses no earlier result', (t) => {
  const a = `test('wrong', () => assert.fail()); test('fatal', () => process.kill(process.pid, 'SIGKILL'));`;
  assert.match(runFolder(t, { a }).output, /a\.test\.ts: wrong.*The last test that started: fatal/s);
});

test('a name filter reaches every file of a folder', (t) => {
  const files = { a: `test('one x', () => {});`, b: `test('two x', () => assert.fail());` };
  assert.match(runFolder(t, files, '--name', 'x').output, /ℹ pass 1\nℹ fail 1\n/);
});

test('a file that hangs fails', (t) => {
  const files = {
    leak: `test('x', () => { setInterval(() => {}, 1000); });`,
    loop: `test('x', () => { Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0); });`,
    promise: `test('x', () => new Promise(() => {}));`,
  };
  const { output } = runFolder(t, files, '--timeout', '1');
  assert.deepEqual(output.match(/(?<=Run it alone: .*folder\/)\w+/g), Object.keys(files), output);
});

test('each reason for skipping is printed once, and a missing tool fails in CI', (t) => {
  const tools = `import { skipWithout } from '${new URL('../support/tools.ts', import.meta.url)}';`;
  const needing = (CI) =>
    `${tools} process.env.CI = '${CI}'; describe('x', { skip: skipWithout('absent') }, () => {});`;
  const { status, output } = runFolder(t, { a: needing(''), b: needing('') });
  assert.deepEqual([status, output.match(/.*absent/g)], [0, ['    2  needs absent: apt-get install absent']]);
  assert.match(runFolder(t, { a: needing('true') }).output, /CI must run this test, which needs absent.*ℹ fail 1/s);
});

test('a name filter runs only the matching tests, and must match one', () => {
  rmSync('.tmp', { recursive: true, force: true });
  const some = npmTest('src', '--name', 'job runs');
  assert.equal(some.status, 0, some.output);
  assert.match(some.output, /✔ a job runs/);
  assert.equal(existsSync('.tmp'), false, 'the duration of a part of a file is not recorded');
  const none = npmTest('src/queue', '--name', 'queue');
  assert.equal(none.status, 2);
  assert.match(none.output, /no test's name matches \/queue\//);
});

test('--watch runs a test again when a module that it imports changes', async (t) => {
  const runner = spawn(process.execPath, [RUNNER, 'src/queue', '--watch'], { env });
  const exited = once(runner, 'exit');
  t.after(() => runner.kill() && exited);
  let output = '';
  runner.stdout.on('data', (data) => {
    output += data;
  });
  const printed = (text) =>
    until(
      () => output.includes(text) || undefined,
      () => `no "${text}" in:\n${output}`,
    );
  await printed('✔ a job runs');
  write('src/queue/job.ts', `export const title = 'a changed job runs';`);
  await printed('✔ a changed job runs');
});
