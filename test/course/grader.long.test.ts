import assert from 'node:assert/strict';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { parseTrace } from '../../src/exports/kernel.ts';
import { everyNth, sample } from '../support/seeds.ts';
import { coterie, grade, skeleton, solution } from './grading.ts';

const COUNTER = fileURLToPath(new URL('../../examples/labs/counter.ts', import.meta.url));

/** Returns a directory with a solution to the example lab. `onRestart` runs only in the test `restarts`. */
async function counter(t, { onRestart = '', save = 'node.checkpoint([state.count])' } = {}) {
  const directory = await skeleton(t, COUNTER);
  const source = `
    import { serve } from './coterie.ts';
    serve({ server: {
      onStart(node, records) {
        console.log('booting');
        if (records.length > 0) { ${onRestart} }
        return { count: records.at(-1) ?? 0 };
      },
      onMessage(node, state, src) {
        if (src !== 'app') return [1, 2].forEach(() => node.send(src, { type: 'echo' }));
        state.count += 1;
        ${save};
        node.send(src, { type: 'next_ok', value: state.count });
      },
    } });`;
  writeFileSync(join(directory, 'solution.ts'), source);
  return directory;
}

test("a teacher's lab is graded in text, JSON and Gradescope's format", async (t) => {
  const directory = await counter(t, { save: 'node.persist(state.count)' });
  const text = await coterie(['lab', 'test', '--logs', '--exec-timeout=2m'], directory);
  assert.equal(text.code, 1);
  assert.match(text.stdout, /^pass {2}counts +4\/4 .*\nFAIL {2}restarts +0\/6 {2}cost\n/);
  assert.match(text.stdout, /bytes on disk: \d+, but the limit is 200/);
  assert.match(text.stdout, /to debug: .* studio failures\/restarts\.trace --solution \..*\n\ncounter: 4 of 10 points/);
  assert.match(text.stderr, /booting/);

  rmSync(join(directory, 'lab.json'));
  const flags = ['--lab', COUNTER, '--gradescope', '--exec-timeout=2m'];
  const { score, tests } = JSON.parse((await coterie(['lab', 'test', directory, ...flags])).stdout);
  assert.equal(score, 4);
  assert.deepEqual(
    tests.map(({ name, score, max_score, status }) => [name, score, max_score, status]),
    [
      ['counts', 4, 4, 'passed'],
      ['restarts', 0, 6, 'failed'],
    ],
  );
});

test('a test that passes again loses its old trace', async (t) => {
  const [wrong, right] = [await counter(t, { save: '' }), await counter(t)];
  assert.equal((await grade(wrong)).score, 4);
  assert(existsSync(join(wrong, 'failures/restarts.trace')));
  writeFileSync(join(wrong, 'solution.ts'), readFileSync(join(right, 'solution.ts')));
  assert.equal((await grade(wrong)).score, 10);
  assert(!existsSync(join(wrong, 'failures/restarts.trace')));
});

const BROKEN = {
  throws: [{ onRestart: "throw new Error('oops')" }, 'program', /oops[\s\S]*solution\.ts:\d+/],
  'counts in a global variable': [
    { onRestart: 'globalThis.boots = (globalThis.boots ?? 0) + 1; node.persist(globalThis.boots)' },
    'program',
    /two different replies/,
  ],
  exits: [{ onRestart: 'process.exit(3)' }, 'program', /exit.* 3/],
  'prints garbage': [{ onRestart: "process.stdout.write('hello\\n')" }, 'program', /hello.*stderr/],
  'keeps a Map in a record': [{ onRestart: 'node.persist({ seen: new Map() })' }, 'program', /no Map.*\.seen/],
  'sends to an unknown node': [{ onRestart: "node.send('nobody', { type: 'x' })" }, 'interface', /does not exist/],
  'replies without a request': [{ onRestart: "node.send('app', { type: 'x' })" }, /interface|linearizability/, /./],
  floods: [{ onRestart: "node.send(node.id, { type: 'echo' })" }, 'flood', /more than .*echo/],
};

const USUAL = ['throws', 'sends to an unknown node'];

for (const [what, [code, property, message]] of sample(Object.entries(BROKEN), ([name]) => USUAL.includes(name))) {
  test(`a solution that ${what} fails only the test in which it does`, async (t) => {
    const { score, tests } = await grade(await counter(t, code));
    assert.equal(score, 4);
    assert.match(tests[1].failure.property, new RegExp(property));
    assert.match(tests[1].failure.message, message);
  });
}

test('a solution that hangs fails that test, and the next test runs', async (t) => {
  const directory = await solution(t, 'rpc', 'typescript', [
    ['state.seq += 1;', "state.seq += 1; while (body.value === '');"],
  ]);
  const { tests } = JSON.parse(
    (await coterie(['lab', 'test', '--json', '--only=one-client,many-clients'], directory)).stdout,
  );
  assert.match(tests[0].failure.message, /node c1, on message 'put' from app: .*10/);
  assert.equal(tests[1].passed, true);
});

test('a counterexample is shrunk, is the same every time, and opens without the solution', async (t) => {
  const directory = await solution(t, 'rpc', 'typescript', [['if (!isIntact(packet)) return;', '']]);
  const file = join(directory, 'failures/all-faults.trace');
  const first = await grade(directory, '--only', 'all-faults');
  const saved = readFileSync(file, 'utf8');
  assert.deepEqual((await grade(directory, '--only', 'one-client,all-faults')).tests[1], first.tests[0]);
  assert.equal(readFileSync(file, 'utf8'), saved);
  const faults = parseTrace(saved).steps.filter(({ type }) => ['lost', 'duplicated', 'corrupted'].includes(type));
  assert.deepEqual(
    faults.map(({ type }) => type),
    ['corrupted'],
  );
  rmSync(join(directory, 'solution.ts'));
  const { stdout } = await coterie(['replay', file]);
  assert.match(stdout, /c1: .*seq was 0, is now 1/);
});

test('a solution with a syntax error gets a grade of zero, and the error', async (t) => {
  const { score, tests } = await grade(await counter(t, { save: 'node.persist(' }));
  assert.equal(score, 0);
  for (const { failure } of tests) assert.match(failure.message, /solution\.ts[\s\S]*SyntaxError/);
});

test("a mistake in a test's code is the lab's error, and not the student's", async (t) => {
  const directory = await counter(t);
  const cases = [
    ['run(c) { c.setNetwork({ los: 0.3 }); }', /did you mean 'loss'/],
    ['run(c) { c.setNetwork({ loss: 30 }); }', /probability from 0 to 1/],
    ["run(c) { c.perform('n', { type: 'next' }); }", /deadline must be a finite number/],
    ["run(c) { c.kill('n'); }", /c\.kill is not a function/],
    ["async run(c) { await 1; c.kill('n'); }", /remove 'async'/],
  ];
  for (const [index, [run, expected]] of everyNth(4, cases.entries())) {
    const file = join(directory, `lab${index}.mjs`);
    const test = `{ name: 'a', description: '', points: 1, nodes: { n: { role: 'server' } }, ${run} }`;
    const model = '{ init: () => null, apply: () => null }';
    writeFileSync(
      file,
      `export const lab = { name: 'x', summary: '', handout: '', model: ${model}, tests: [${test}] }`,
    );
    const { code, stdout } = await coterie(['lab', 'test', '--lab', file, '--gradescope'], directory);
    assert.equal(code, 2);
    assert.match(JSON.parse(stdout).output, expected);
    assert.equal(JSON.parse(stdout).score, undefined);
  }
});
