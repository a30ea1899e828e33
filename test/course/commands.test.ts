import assert from 'node:assert/strict';
import { existsSync, globSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { LABS } from '../../src/lab/course/labs/index.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { coterie, skeleton } from './grading.ts';

async function refusal(...words) {
  const { code, stderr } = await runRecorded(['lab', ...words]);
  assert.equal(code, 2, stderr);
  return stderr;
}

test('the four labs are listed in order, with 100 points each', async () => {
  const { labs } = JSON.parse((await runRecorded(['lab', 'list', '--json'])).stdout);
  assert.deepEqual(
    labs.map(({ name, points }) => `${name} ${points}`),
    ['rpc 100', 'primary-backup 100', 'consensus 100', 'sharding 100'],
  );
});

test('every lab has a handout that lists its tests, in every language', async (t) => {
  for (const { name, tests } of LABS) {
    for (const [language, solution] of [
      ['typescript', ['solution.ts']],
      ['python', ['solution.py']],
      ['go', ['solution.go']],
      ['java', ['src/main/java/Solution.java']],
      ['other', []],
    ]) {
      const directory = temporaryDirectory(t);
      const { code, stderr } = await runRecorded(['lab', 'new', name, directory, '--lang', language]);
      assert.equal(code, 0, stderr);
      const handout = readFileSync(join(directory, 'README.md'), 'utf8');
      for (const each of tests) assert(handout.includes(`| \`${each.name}\` | ${each.points} |`));
      assert.deepEqual(globSync('**/[Ss]olution.*', { cwd: directory }), solution);
    }
  }
});

test('lab new never overwrites work', async (t) => {
  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, 'solution.ts'), 'mine');
  assert.match(await refusal('new', 'rpc', directory), /already exists/);
  assert.deepEqual(readdirSync(directory), ['solution.ts']);
});

test('a wrong lab, language, test or directory is a usage error that says what to do', async (t) => {
  const directory = join(temporaryDirectory(t), 'work');
  assert.match(await refusal('new', 'rcp', directory), /did you mean rpc/);
  assert.match(await refusal('new', 'rpc', directory, '--lang', 'rust'), /--lang other/);
  assert(!existsSync(directory));
  assert.match(await refusal('test', directory), /is not a directory/);
  assert.match(await refusal('test', temporaryDirectory(t)), /has no lab\.json.*--lab/);
  await runRecorded(['lab', 'new', 'rpc', directory, '--lang', 'other']);
  assert.match(await refusal('test', directory), /add --exec/);
  assert.match(await refusal('test', directory, '--exec', 'true', '--only', 'one-clint'), /did you mean one-client/);
});

test('lab run refuses a kill that the handout does not allow, and a lab without a real run', async (t) => {
  const directory = await skeleton(t, 'rpc');
  assert.match(await refusal('run', directory, '--kills', '1'), /no node may crash in the lab rpc: remove --kills/);
  assert.match(await refusal('run', directory, '--seconds', '0'), /--seconds/);
  const counter = join(import.meta.dirname, '../../examples/labs/counter.ts');
  assert.match(await refusal('run', directory, '--lab', counter), /the lab counter has no field 'realRun'/);
});

test('a missing compiler is named, with what to install', async (t) => {
  const PATH = temporaryDirectory(t);
  for (const [language, advice] of Object.entries({ go: /'go'.*install Go/, java: /'javac'.*install a JDK/ })) {
    const { code, stderr } = await coterie(['lab', 'test'], await skeleton(t, 'rpc', language), { PATH });
    assert.equal(code, 2);
    assert.match(stderr, advice);
  }
});

test('--only can be repeated', async (t) => {
  const only = ['--only', 'duplicates', '--only=one-client,many-clients'];
  const { stdout } = await runRecorded(['lab', 'test', await skeleton(t, 'rpc'), '--exec=true', '--json', ...only]);
  assert.deepEqual(
    JSON.parse(stdout).tests.map(({ name }) => name),
    ['one-client', 'many-clients', 'duplicates'],
  );
});

test("Gradescope gets no score unless the failure is the student's", async (t) => {
  const PATH = temporaryDirectory(t);
  const resultOf = async (directory, ...flags) => {
    const { code, stdout } = await coterie(['lab', 'test', '--gradescope', ...flags], directory, { PATH });
    assert.equal(code, 2, stdout);
    return JSON.parse(stdout);
  };
  const assertNotGraded = async (expected, directory, ...flags) => {
    const { output, ...others } = await resultOf(directory, ...flags);
    assert.deepEqual(others, { tests: [] }, output);
    assert.match(output, /^NOT GRADED/);
    assert.match(output, expected);
  };
  const python = await skeleton(t, 'rpc', 'python');
  await assertNotGraded(/install Python 3/, python);
  writeFileSync(join(PATH, 'python3'), '#!/bin/sh\necho no such version; exit 1', { mode: 0o755 });
  await assertNotGraded(/needs Python 3.*\nno such version/, python);
  await assertNotGraded(/cannot start 'ruby solution\.rb'/, python, '--exec', 'ruby solution.rb');
  await assertNotGraded(/unknown lab/, python, '--lab', 'rcp');
  assert.equal((await resultOf(temporaryDirectory(t), '--lab', 'rpc')).score, 0);
});

test('a solution that exits like a shell without a command is graded', async (t) => {
  const directory = await skeleton(t, 'rpc');
  writeFileSync(join(directory, 'solution.ts'), 'process.exit(127);');
  const { code, stdout } = await runRecorded(['lab', 'test', directory, '--gradescope', '--only', 'one-client']);
  assert.deepEqual([code, JSON.parse(stdout).score], [1, 0]);
});

test('lab.json cannot name a command', async (t) => {
  const directory = temporaryDirectory(t);
  writeFileSync(join(directory, 'lab.json'), '{"lab": "rpc", "language": "other", "exec": "touch ran"}');
  assert.match(await refusal('test', directory), /unknown field 'exec'/);
  assert(!existsSync(join(directory, 'ran')));
});

test("a mistake in a teacher's lab names the field", async (t) => {
  const directory = temporaryDirectory(t);
  const valid = "name: 'x', summary: '', handout: '', model: { init() {}, apply() {} }";
  const one = "name: 'a', description: '', points: 1, nodes: { n: { role: 'r' } }, run() {}";
  const cases = [
    ['export const other = 1', /'lab' of .* must be an object/],
    [`export const lab = { ${valid}, test: [] }`, /unknown field 'test': did you mean 'tests'/],
    [`export const lab = { ${valid}, tests: [{ ${one}, seeds: 0 }] }`, /test 1 .*'seeds' must be a positive integer/],
    [`export const lab = { ${valid}, tests: [{ ${one} }, { ${one} }] }`, /two tests named 'a'/],
  ];
  for (const [index, [source, expected]] of cases.entries()) {
    const file = join(directory, `${index}.mjs`);
    writeFileSync(file, source);
    assert.match(await refusal('list', file), expected);
  }
});
