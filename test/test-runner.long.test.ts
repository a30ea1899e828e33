import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { select } from '../scripts/test/select.ts';
import { until } from './e2e/until.ts';

const RUNNER = join(import.meta.dirname, '../scripts/test.ts');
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
write('src/queue-2/broken.test.ts', testFile(`'it breaks'`, `throw new Error('broken')`));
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
    [['--name', '('], /Invalid regular expression/],
  ]) {
    const { status, output } = npmTest(...args);
    assert.equal(status, 2);
    assert.match(output, message);
  }
});

test('only a run without arguments starts with the static checks', () => {
  const whole = npmTest();
  assert.equal(whole.status, 3);
  assert.match(whole.output, /wrong types/);
  const part = npmTest('src/queue');
  assert.equal(part.status, 0, part.output);
  assert.match(
    part.output,
    /a job runs.*Slowest files:\n +[\d.]+ s {2}src\/queue\/job\.test\.ts\nLong test files left/s,
  );
});

test('a failing test fails the run, and durations of earlier runs are kept', () => {
  write('.tmp/test-durations.json', JSON.stringify({ 'src/queue/job.test.ts': 7, 'deleted.test.ts': 9 }));
  assert.equal(npmTest('src/queue-2').status, 1);
  const durations = JSON.parse(readFileSync('.tmp/test-durations.json', 'utf8'));
  assert.deepEqual(Object.keys(durations), ['src/queue-2/broken.test.ts', 'src/queue/job.test.ts']);
});

test('a name filter runs only the matching tests, and must match one', () => {
  rmSync('.tmp', { recursive: true, force: true });
  const some = npmTest('src', '--name', 'job runs');
  assert.equal(some.status, 0, some.output);
  assert.match(some.output, /✔ a job runs/);
  assert.equal(existsSync('.tmp'), false, 'the duration of a part of a file is not recorded');
  const none = npmTest('src/queue', '--name', 'nothing');
  assert.equal(none.status, 2);
  assert.match(none.output, /no test's name matches \/nothing\//);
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
  await printed('Slowest files');
  write('src/queue/job.ts', `export const title = 'a changed job runs';`);
  await printed('✔ a changed job runs');
});
