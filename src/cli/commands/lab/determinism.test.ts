// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { explore, processModel } from '../../../exports/check.ts';
import { NondeterminismError, Process } from '../../../exports/kernel.ts';
import { Simulation } from '../../../exports/sim.ts';
import { searchWhole } from '../../../studio/lessons/lesson.ts';
import { startRun } from '../../../studio/open.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const KERNEL = new URL('../../../exports/kernel.ts', import.meta.url);
const directory = temporaryDirectory();

let modules = 0;

/** Writes a protocol in which `top` is on line 2, `members` on line 5, `create` on line 7 and `invariant` on line 8. */
async function protocol({ top = '', members = '', create = 'new A()', invariant = 'null', more = '' }) {
  modules += 1;
  const file = join(directory, `protocol-${modules}.mjs`);
  await writeFile(
    file,
    `import { Process } from '${KERNEL}';
${top}
class Base extends Process { n = 0; onStart() { this.send(this.self === 'a' ? 'b' : 'a', { type: 'hello' }); } onMessage() {} }
class A extends Base {
  ${members}
}
export const nodes = { a: () => ${create}, b: () => new A() };
export const spec = { invariants: { any: () => ${invariant} } };
${more}`,
  );
  return file;
}

const onMessage = (body) => ({ members: `onMessage() { ${body} }` });
const atLine = (line, culprit, advice) =>
  new RegExp(`${culprit} at \\S+\\.mjs:${line}:\\d+ is not deterministic: .*${advice}`);

const CASES = [
  ['Math.random', onMessage('this.n = Math.random();'), atLine(5, 'Math.random\\(\\)', 'this.choose')],
  ['a caught error', onMessage('try { Math.random(); } catch {}'), atLine(5, 'Math.random\\(\\)', 'this.choose')],
  ['web crypto', onMessage('crypto.getRandomValues(new Uint8Array(1));'), atLine(5, 'Values\\(\\)', 'this.choose')],
  [
    'an import from node:crypto',
    { top: "import { randomInt } from 'node:crypto';", ...onMessage('randomInt(1);') },
    atLine(5, 'randomInt\\(\\)', 'this.choose'),
  ],
  [
    'a captured Math.random',
    { top: 'const { random } = Math;', ...onMessage('random();') },
    atLine(5, 'Math.random\\(\\)', 'this.choose'),
  ],
  ['Date.now', onMessage('Date.now();'), atLine(5, 'Date.now\\(\\)', 'this.now')],
  ['new Date', onMessage('new Date();'), atLine(5, 'new Date\\(\\)', 'this.now')],
  ['performance.now', onMessage('performance.now();'), atLine(5, 'performance.now\\(\\)', 'this.now')],
  ['process.hrtime', onMessage('process.hrtime.bigint();'), atLine(5, 'bigint\\(\\)', 'this.now')],
  ...['setTimeout', 'setInterval', 'setImmediate', 'queueMicrotask', 'process.nextTick'].map((timer) => [
    timer,
    onMessage(`${timer}(() => {});`),
    atLine(5, `${timer}\\(\\)`, 'this.setTimer'),
  ]),
  [
    'an async handler',
    { members: "async onMessage() { await null; this.send('a', { type: 'late' }); }" },
    atLine(5, 'async function or promise', 'must be synchronous'),
  ],
  [
    'an async helper',
    { members: 'onMessage() { this.later(); } async later() { await null; this.now(); }' },
    atLine(5, 'async function or promise', 'must be synchronous'),
  ],
  [
    'a generator handler',
    { members: '*onMessage() { this.n += 1; }' },
    atLine(5, 'generator handler A.onMessage', 'must be synchronous'),
  ],
  ['a constructor', { members: 'id = Math.random();' }, atLine(5, 'Math.random\\(\\)', 'constructors')],
  ['a node definition', { create: '(Date.now(), new A())' }, atLine(7, 'Date.now\\(\\)', 'node definitions')],
  ['a property', { invariant: '(Math.random(), null)' }, atLine(8, 'Math.random\\(\\)', 'properties')],
  [
    'a module-level counter',
    { top: 'let next = 0;', ...onMessage('this.n = next++;') },
    atLine(5, 'A.onMessage', 'this.n was 0, then 1'),
  ],
  [
    'a counter in a constructor',
    { top: 'let next = 0;', members: 'id = next++;' },
    /node 'a'.* is not deterministic: .*id was 0, then 1/,
  ],
  [
    'state that one handler reads and another writes',
    {
      top: 'let isLate = false;',
      members: "onMessage() { this.n = Number(isLate); this.setTimer('t', 500); } onTimer() { isLate = true; }",
    },
    atLine(5, 'A.onMessage', 'this.n was 0, then 1'),
  ],
];

for (const command of ['check', 'sim']) {
  describe(`coterie ${command}`, () => {
    for (const [name, parts, message] of CASES) {
      test(`reports ${name} as an error`, async () => {
        const { code, stdout, stderr } = await runRecorded([command, await protocol(parts)]);
        assert.match(stderr, message);
        assert.deepEqual({ code, stdout }, { code: 2, stdout: '' });
      });
    }

    test('accepts choices, the simulated clock, fixed dates and writes to standard output', async () => {
      const body = "this.n = this.choose([1, 2]) + this.now() + new Date(0).getTime(); process.stdout.write('');";
      const { code, stderr } = await runRecorded([command, await protocol(onMessage(body))]);
      assert.deepEqual({ code, stderr }, { code: 0, stderr: '' });
    });
  });
}

test('sim reports a nondeterministic workload or history check, also as JSON', async () => {
  for (const more of [
    'export const workload = () => (Math.random(), []);',
    'export const judge = () => (Date.now(), null);',
  ]) {
    const { stderr } = await runRecorded(['sim', await protocol({ more }), '--json']);
    const { code, frames } = JSON.parse(stderr);
    assert.deepEqual([code, frames[0].line], ['nondeterministic', 9]);
  }
});

function nodesThat(act) {
  class Actor extends Process {
    n = 0;
    onStart() {
      this.setTimer('t', 1);
    }
    onMessage() {}
    onTimer() {
      this.n = act();
    }
  }
  return new Map([['a', () => new Actor()]]);
}

test('the library throws on nondeterminism, and restores the patched globals afterwards', () => {
  const platform = () => [
    Math.random,
    Date,
    Date.now,
    performance.now,
    setTimeout,
    process.hrtime,
    randomUUID,
    console.log,
  ];
  const before = platform();
  const nodes = nodesThat(() => randomUUID());
  const isLocated = (error) => error instanceof NondeterminismError && error.frames[0].file === import.meta.filename;
  assert.throws(() => explore(processModel({ nodes })), isLocated);
  assert.throws(() => explore(processModel({ nodes }), { search: { type: 'walk', seed: 1, walks: 1 } }), isLocated);
  assert.throws(() => new Simulation({ seed: 1, nodes }).run(), isLocated);
  assert.deepEqual(platform(), before);
  assert.equal(new Simulation({ seed: 1, nodes, checkDeterminism: false }).run(), 'idle');
});

test('a Math.random reference captured before the run is detected by re-executing steps', () => {
  const nodes = nodesThat(Math.random);
  assert.throws(() => explore(processModel({ nodes })), /Actor.onTimer at .* different results/);
  assert.throws(
    () => new Simulation({ seed: 1, nodes, repeatSteps: true }).run(),
    /Actor.onTimer at .* different results/,
  );
});

test('the code around a simulation may use the real clock, and sees each step once', () => {
  let calls = 0;
  const simulation = new Simulation({ seed: 1, nodes: nodesThat(() => (calls += 1)) });
  simulation.at(0.5, () => performance.now());
  assert.equal(simulation.run({ until: () => Date.now() < 0 }), 'idle');
  assert.equal(calls, 1);
});

test('the studio shows a nondeterministic step as an error, and gives no verdict', () => {
  for (const act of [() => Math.random(), Math.random]) {
    const module = { nodes: nodesThat(act) };
    const run = startRun('actor', module);
    run.take(run.choices().find(({ type }) => type === 'timer'));
    assert.match(run.branch.violations[0].reason, /is not deterministic/);
    assert.throws(() => searchWhole(module), NondeterminismError);
  }
});
