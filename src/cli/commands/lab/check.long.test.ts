import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { sample } from '../../../../test/support/seeds.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { parseTrace } from '../../../exports/kernel.ts';
import { openLink } from '../../../studio/open.ts';
import { NO_LINK, parseEdits } from '../../../studio/run-link.ts';
import { importModule } from '../../modules/import-module.ts';
import { type Printed, runRecorded } from '../../recorded-terminal.fixture.ts';

const NAIVE = 'examples/lock/naive.ts';
const LOCK = 'examples/lock/lock.ts';

function check(...typed: readonly string[]): Promise<Printed> {
  return runRecorded(['check', ...typed]);
}

async function refused(typed: readonly string[], message: RegExp): Promise<void> {
  const { code, stdout, stderr } = await check(...typed);
  assert.deepEqual({ code, stdout }, { code: 2, stdout: '' });
  assert.match(stderr, message);
}

/** Source text that gives a module one trivial property to check. */
const ASKING = 'export const spec = { invariants: { any: () => null } };';

/** A model that counts to 99, with the invariant that 13 is never reached. Plain JavaScript, with no imports. */
const COUNTER = `
export const model = {
  initial: () => [0],
  actions: () => ['add 1', 'add 5'],
  next: (n, action) => (n >= 99 ? null : n + (action === 'add 1' ? 1 : 5)),
  properties: {
    invariants: { not13: (n) => (n === 13 ? 'it is 13' : null) },
    goals: { forty: (n) => n === 40 },
    outcomes: { end: (n) => String(n) },
  },
};
export const score = (n) => -Math.abs(n - 13);
`;

describe('coterie check', () => {
  const directory = temporaryDirectory();

  async function module(text: string): Promise<string> {
    const file = join(directory, `${Math.trunc(performance.now() * 1000)}.js`);
    await writeFile(file, text);
    return file;
  }

  it('exits with 0 if the search is exhaustive and every property holds', async () => {
    const { code, stdout, stderr } = await check(NAIVE);
    assert.deepEqual({ code, stderr }, { code: 0, stderr: '' });
    assert.match(
      stdout,
      /^examples\/lock\/naive.ts: Every property holds. 29 states generated, 22 distinct states found/,
    );
    assert.match(stdout, /'twoHadIt' is reached in 6 steps/);
  });

  it('exits with 1 on a violation, and prints the counterexample', async () => {
    const { code, stdout } = await check(NAIVE, '--faults', 'crashes=1');
    assert.equal(code, 1);
    assert.match(stdout, /'mutualExclusion' is violated after 6 steps: ann and bob hold the lock at once/);
    assert.match(stdout, / {2}2\. server crashes\n/);
    assert.match(stdout, /ann: holds was false, is now true/);
  });

  it('reports which crashes it skipped for a protocol that writes to disk, and finds their data loss on request', async () => {
    const kernel = new URL('../../../exports/kernel.ts', import.meta.url);
    const text = `import { Process } from '${kernel}';
class Keeper extends Process {
  constructor(storage) { super(); this.storage = storage; }
  onMessage(from) {
    this.storage.set('it', Uint8Array.of(1));
    this.flush({ type: 'kept' });
    if (from !== this.self) this.send('b', { type: 'done' });
  }
}
class Caller extends Process {
  done = false;
  onStart() { this.send('a', { type: 'keep' }); }
  onMessage() { this.done = true; }
}
export const nodes = { a: ({ storage }) => new Keeper(storage()), b: () => new Caller() };
const isLost = (world) => world.all(Caller).some(([, { done }]) => done) && world.all(Keeper).some(([, { storage }]) => storage.get('it') === undefined);
export const spec = { invariants: { isKept: (world) => (isLost(world) ? 'it is lost' : null) } };`;
    const { code, stderr } = await check(await module(text), '--faults', 'crashes=1');
    assert.equal(code, 0);
    assert.match(
      stderr,
      /crashes were tested only with all writes on disk: set `disk: 'explicit'` in the module's `check`/,
    );
    const explicit = await module(`${text} export const check = { disk: 'explicit' };`);
    assert.equal((await check(explicit, '--faults', 'crashes=1')).code, 1);
  });

  it('does not advise a change to the module of a catalogue entry', async () => {
    for (const flags of [[], ['--faults', 'crashes=1']])
      assert.doesNotMatch((await check('transport', ...flags)).stderr, /disk: 'explicit'/);
  });

  it('exits with 0 if every property holds within a requested bound, and prints the bound', async () => {
    for (const [limit, bound] of [
      [['--depth', '12'], 'at most 4 timers fire in a run; at most 12 steps per run'],
      [['--states', '2000', '--faults', 'timers=9'], 'at most 9 timers fire in a run; the first 2,000 states'],
      [[], 'at most 4 timers fire in a run'],
      [['--faults', 'timers=1,crashes=0'], 'at most 1 timer fires in a run'],
    ] as const) {
      const { code, stdout } = await check(LOCK, ...limit);
      assert.ok(stdout.includes(`Every property holds within the bound: ${bound}. `), stdout);
      assert.equal(code, 0);
    }
    const { verdict } = JSON.parse((await check(LOCK, '--json')).stdout);
    assert.equal(verdict, 'holdsWithinBound');
  });

  it('exits with 3 if the search stopped early without a violation, or a goal lies beyond the bound', async () => {
    const sampled = await check(LOCK, '--search', 'walk', '--walks', '5');
    const short = await check(LOCK, '--depth', '3');
    for (const { code, stdout } of [sampled, short]) {
      assert.equal(code, 3);
      assert.match(stdout, /Inconclusive: no violation was found, but the search is incomplete/);
    }
    assert.match(short.stdout, /'twoHadIt' was not reached/);
  });

  it('treats states cut off by the timer budget as beyond the bound', async () => {
    const kernel = new URL('../../../exports/kernel.ts', import.meta.url);
    const ticking = (spec: string): Promise<string> =>
      module(`import { Process } from '${kernel}';
class A extends Process { n = 0; onMessage() {} onStart() { this.setTimer('t', 1); } onTimer() { this.n += 1; this.onStart(); } }
export const nodes = { a: () => new A() };
export const spec = { ${spec} };
export const check = { budgets: { timers: 2 } };`);
    const goal = await ticking("goals: { three: (w) => w.process('a').n === 3 }");
    const invariant = await ticking("invariants: { few: (w) => (w.process('a').n > 2 ? 'many' : null) }");
    assert.deepEqual([(await check(goal)).code, (await check(invariant)).code], [3, 0]);
    assert.equal((await check(invariant, '--faults', 'timers=3')).code, 1);
  });

  /** Returns the commands that a search suggests, each as the words after the program's name. */
  function suggestions(stdout: string): string[][] {
    const [, told = ''] = stdout.split('To search further:');
    return [...told.matchAll(/^ +coterie (.*)$/gm)].map(([, typed = '']) => typed.split(' '));
  }

  it('suggests how to search further, as commands that work', async () => {
    const { stdout } = await check('examples/lock-service.ts', '--states', '2000');
    assert.match(stdout, /`export const score = \(world\) => /);
    const flags = suggestions(stdout).map((typed) => typed.slice(2).join(' '));
    assert.deepEqual(flags, ['--states 20000', '--faults timers=3', '--search best-first', '--search walk']);
    const scored =
      await module(`export { nodes, spec } from '${new URL('../../../../examples/lock-service.ts', import.meta.url)}';
export const score = (world) => -[...world.processes()].length;`);
    const short = await check(scored, '--states', '20');
    for (const typed of suggestions(short.stdout)) {
      assert.notEqual((await runRecorded([...typed, '--seconds', '1'])).code, 2, typed.join(' '));
    }
    const [more, longer] = suggestions((await check(LOCK, '--depth', '6', '--faults', 'timers=2')).stdout);
    assert.deepEqual(more, ['check', LOCK, '--depth', '6', '--faults', 'timers=3']);
    assert.deepEqual(longer, ['check', LOCK, '--depth', '12', '--faults', 'timers=2']);
    assert.equal((await check(NAIVE)).stdout.includes('To search further'), false);
  });

  it('reports an exception with its file, line and the full trace', async () => {
    const kernel = new URL('../../../exports/kernel.ts', import.meta.url);
    const file = await module(`import { address, Process } from '${kernel}';
class Server extends Process {
  onStart() { this.send(address('a', 'b'), { type: 'x' }); this.setTimer('t', 1); }
  onMessage() {}
  onTimer() { this.tally(undefined); }
  tally(votes) { return votes.length; }
}
export const nodes = { a: () => new Server() };
export const spec = { invariants: { any: () => null } };`);
    const { code, stdout } = await check(file);
    assert.equal(code, 1);
    assert.match(
      stdout,
      /A step threw an error: Cannot read .*\n {2}at Server\.tally \(.*\.js:6:\d+\)\n {2}at Server\.onTimer \(/,
    );
    assert.match(
      stdout,
      / {2}0\. initial state\n {7}a sends \{type: "x"\} to a\/b\n {7}a sets the timer 't' to 1 ms\n/,
    );
    const [violation] = JSON.parse((await check(file, '--json')).stdout).violations;
    assert.deepEqual([violation.frames[0].function, violation.frames[0].line], ['Server.tally', 6]);
    assert.equal(violation.start[0], 'a sends {type: "x"} to a/b');
    assert.match(violation.steps.at(-1).details[0], /^a throws: Cannot read/);
  });

  it('warns about likely mistakes in the module', async () => {
    const kernel = new URL('../../../exports/kernel.ts', import.meta.url);
    const process = async (body: string): Promise<Printed> => {
      const head = `import { address, Process } from '${kernel}';\nclass A extends Process { n = 0; onMessage() {} ${body} }`;
      const nodes = 'export const nodes = { a: () => new A() };';
      const spec = "export const spec = { invariants: { few: (w) => (w.process('a').n > 1 ? 'many' : null) } };";
      return check(await module([head, nodes, spec].join('\n')));
    };
    const lost = await process("onStart() { this.send(address('sever'), { type: 'x' }); }");
    assert.match(lost.stderr, /messages are sent to 'sever', but there is no such node/);
    const moody = await process("onStart() { this.setTimer('t', 1); } onTimer() { this.n = 2 + Math.random(); }");
    assert.match(moody.stderr, /Math\.random\(\) at .*\.js:2:\d+ is not deterministic/);
    const hidden = await process("#m = 0; onStart() { this.setTimer('t', 1); } onTimer() { this.#m += 1; }");
    assert.match(hidden.stdout, /write `private x` instead of `#x`/);
    const thrown = await process("onStart() { throw new Error('boom'); }");
    assert.equal(thrown.code, 2);
    assert.match(thrown.stderr, /node 'a' threw during boot: boom\n {2}at A\.onStart \(.*\.js:2:\d+\)/);
  });

  it('prints the command that opens the violation in the studio, for any start state', async () => {
    for (const name of sample(['transport', 'byzantine-generals'], (each) => each === 'transport')) {
      const { code, stdout } = await check(name, '--mistake');
      assert.equal(code, 1);
      const [, edits = ''] = /\nto view: .* studio \S+ --mistake --edits '?([^']*?)'?\n$/.exec(stdout) ?? [];
      const link = { ...NO_LINK, run: `${name}/mistake`, edits: parseEdits(edits) };
      const run = await openLink(link, { module: importModule, text: () => Promise.reject() }, () => Promise.reject());
      assert.equal(run.branch.violations[0]?.at, run.at, name);
    }
  });

  it('saves a counterexample trace, which can be loaded and used to start another search', async () => {
    const out = join(directory, 'lock.trace');
    const { stdout } = await check(NAIVE, '--faults', 'crashes=1', '--trace', out);
    assert.match(stdout, /trace saved; to view it: .* studio .*lock\.trace\n$/);
    const { header } = parseTrace(await readFile(out, 'utf8'));
    assert.deepEqual([header.origin, header.subject], ['check', NAIVE]);
    const again = await check(NAIVE, '--faults', 'crashes=1', '--from', out, '--step', '2', '--json');
    const { verdict, states, violations } = JSON.parse(again.stdout);
    assert.equal(verdict, 'violated');
    assert.ok(states < 40);
    assert.equal(violations[0].steps[1].what, 'server crashes');
    const late = await check(NAIVE, '--from', out, '--step', '1');
    assert.equal(late.code, 0);
    await refused([NAIVE, '--from', out, '--step', '3'], /step 2 of the trace is not possible in the model/);
    await refused([NAIVE, '--from', out, '--faults', 'crashes=1', '--step', '7'], /--step must be at most 6/);
  });

  it('reports that there is no counterexample to save', async () => {
    const { code, stderr } = await check(NAIVE, '--trace', join(directory, 'none.trace'));
    assert.equal(code, 0);
    assert.match(stderr, /none\.trace was not written: there is no counterexample to save/);
  });

  it('prints one line of JSON', async () => {
    const { code, stdout } = await check(await module(COUNTER), '--json', '--all');
    assert.equal(code, 1);
    const { verdict, states, violations, goals, outcomes } = JSON.parse(stdout);
    assert.deepEqual([verdict, states, goals], ['violated', 104, { forty: 8 }]);
    assert.deepEqual(outcomes.end.sort(), ['100', '101', '102', '103', '99']);
    assert.deepEqual(
      violations.map(({ property, steps }: { property: string; steps: { what: string }[] }) => [
        property,
        steps.map(({ what }) => what),
      ]),
      [['not13', ['add 1', 'add 1', 'add 1', 'add 5', 'add 5']]],
    );
  });

  it('explains, like sim, what an invariant must return if it returns true or undefined', async () => {
    for (const answer of ['true', 'undefined']) {
      const file = join(directory, `returns-${answer}.mjs`);
      await writeFile(
        file,
        `export { nodes } from '${new URL(`../../../../${NAIVE}`, import.meta.url)}';
export const spec = { invariants: { fine: () => ${answer} } };`,
      );
      for (const command of ['check', 'sim']) {
        const { stdout } = await runRecorded([command, file]);
        assert.match(stdout, new RegExp(`it returned ${answer}, but an invariant must return null if it holds`));
      }
    }
  });

  it('searches depth first, best first and at random, and reports a run without needless steps', async () => {
    const file = await module(COUNTER);
    for (const how of [['dfs'], ['best-first'], ['walk', '--seed', '7']]) {
      const { code, stdout } = await check(file, '--search', ...how, '--json');
      assert.equal(code, 1);
      const [{ steps }] = JSON.parse(stdout).violations;
      assert.ok(steps.length <= 13);
    }
    const best = JSON.parse((await check(file, '--search', 'best-first', '--json')).stdout);
    assert.ok(best.states < 20, 'the score leads straight to it');
  });

  it("best-first search uses the module's score function", async () => {
    const naive = new URL('../../../../examples/lock/naive.ts', import.meta.url);
    // Prefers states in which the server is down.
    const score = `export const score = (world) => -[...world.processes()].length;`;
    const file = await module(`export { nodes, spec, check } from '${naive}';\n${score}`);
    const { code, stdout } = await check(file, '--search', 'best-first', '--faults', 'crashes=1', '--json');
    assert.equal(code, 1);
    assert.equal(JSON.parse(stdout).violations[0].steps.length, 6);
  });

  it('searches without reductions on request', async () => {
    const states = async (...flags: string[]) =>
      JSON.parse((await check(LOCK, '--faults', 'timers=1', '--json', ...flags)).stdout).states;
    const reduced = await states();
    assert.ok(reduced < (await states('--no-symmetry')));
    assert.ok(reduced < (await states('--no-reduction')));
    for (const [file, code] of [
      [LOCK, 0],
      [NAIVE, 1],
    ] as const) {
      for (const flags of [[], ['--no-symmetry'], ['--no-reduction'], ['--search', 'dfs']]) {
        const result = await check(file, '--faults', 'crashes=1', ...flags);
        assert.equal(result.code, code);
      }
    }
  });

  it('reports invalid arguments', async () => {
    await refused(['nowhere.ts'], /cannot load nowhere\.ts: no such file/);
    await refused(['examples/lock/spec.ts'], /exports no nodes: write, for example/);
    await refused(
      [await module('export const nodes = { a: 1 };')],
      /node 'a' must be a function that creates its processes: found 1/,
    );
    await refused([await module('export const model = { initial: () => [] };')], /missing: actions, next/);
    await refused([NAIVE, '--search', 'best-first'], /requires the module to export a score/);
    await refused([NAIVE, '--search', 'all'], /--search must be bfs or dfs or best-first or walk: got 'all'/);
    await refused([NAIVE, '--seed', '1'], /--seed requires --search walk/);
    await refused([NAIVE, '--step', '1'], /--step requires --from TRACE/);
    await refused([NAIVE, '--from', 'nowhere'], /cannot read the trace: ENOENT/);
    await refused([NAIVE, '--from', NAIVE], /line 1 of the trace: invalid JSON/);
    await refused([NAIVE, '--faults', 'crash=1'], /--faults accepts crashes, drops, duplicates, .*: got 'crash'/);
    await refused([NAIVE, '--faults', 'crashes'], /--faults crashes must be an integer/);
    await refused([await module(COUNTER), '--faults', 'crashes=1'], /--faults requires a module that exports nodes/);
    const odd = "export const nodes = { a: () => new Map() }; export const check = { symmetric: [['b']] };";
    const other =
      "export const nodes = { a: () => { throw new Error('a process acts only while a runtime steps it: …'); } };";
    await refused([await module(`${other}${ASKING}`)], /imports another copy of coterie: run that copy/);
    await refused([await module(odd)], /cannot check the module: 'symmetric' names the unknown node 'b'/);
  });

  it('refuses options that it would ignore, and a module without properties', async () => {
    const nodes = 'export const nodes = { a: () => new Map(), b: () => new Map() };';
    const heeds = async (more: string, message: RegExp): Promise<void> =>
      refused([await module(`${nodes}${more}`)], message);
    const checks = (options: string, message: RegExp): Promise<void> =>
      heeds(`${ASKING}export const check = ${options};`, message);
    await heeds('', /no properties to check: export some/);
    await heeds('export const spec = { invariants: {} };', /no properties to check/);
    await heeds(
      'export const spec = { invariant: { x: () => null } };',
      /'spec' has an unknown field 'invariant'; expected one of: inv/,
    );
    await heeds('export const spec = { invariants: { x: 1 } };', /'spec\.invariants\.x' must be a function: found 1/);
    await heeds(
      'export const spec = { invariants: [() => null] };',
      /'spec\.invariants' must be an object that maps names to functions/,
    );
    await heeds(
      'export const invariants = { x: () => null };',
      /'invariants' is ignored as a top-level export: .* `export const spec/,
    );
    await heeds("export const network = 'fifo';", /'network' is ignored as a top-level export: .* `export const check/);
    await heeds('export const specs = { invariants: {} };', /'specs': did you mean 'spec'\?/);
    await heeds(`${ASKING}export const chekc = {};`, /'chekc': did you mean 'check'\?/);
    await checks('{ budget: { crashes: 1 } }', /has no option "budget"\. Valid options: nodes, inputs, .*budgets/);
    await checks('{ budgets: { crash: 1 } }', /"budgets" has no option "crash"\. Valid options: crashes, drops/);
    await checks('{ budgets: { crashes: -1 } }', /'budgets\.crashes' must be a non-negative integer: found -1/);
    await checks("{ symetric: [['a', 'b']] }", /has no option "symetric"/);
    await checks("{ network: 'fifoo' }", /"network" of 'check' must be one of 'multiset', 'fifo', 'set': got 'fifoo'/);
    await checks(
      "{ disk: 'explicitly' }",
      /"disk" of 'check' must be one of 'immediate', 'explicit': got 'explicitly'/,
    );
    await checks("{ crashing: ['zz'] }", /'crashing' names the unknown node 'zz'; expected one of: a, b/);
    await checks("{ cuts: [['qq']] }", /'cuts' names the unknown node 'qq'/);
    await checks("{ unordered: 'votes' }", /"unordered" of 'check' must be an array: got 'votes'/);
    const model = (more: string): Promise<string> =>
      module(`export const model = { initial: () => [0], actions: () => [], next: () => null, ${more} };`);
    await refused([await model('')], /no properties to check: add `properties/);
    await refused(
      [await model('property: {}')],
      /the model has an unknown field 'property'; expected one of: initial, /,
    );
    await refused([await model('properties: [() => null]')], /'properties' of the model must be an object/);
    await refused(
      [await model('properties: { invariant: {} }')],
      /'properties' of the model has an unknown field 'invariant'/,
    );
  });
});
