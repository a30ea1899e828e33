import assert from 'node:assert/strict';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { seedCount } from '../../../../test/support/seeds.ts';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const FORGETFUL = 'src/cli/forgetful-lock.fixture.ts';
const EXAMPLE = 'examples/lock-service.ts';

const directory = temporaryDirectory();

test('a protocol that holds under the faults of every seed exits with 0', async () => {
  const seeds = seedCount(10, 30);
  const { code, stdout, stderr } = await runRecorded(['sim', EXAMPLE, '--seeds', `${seeds}`]);
  assert.deepEqual([code, stderr], [0, '']);
  assert.match(stdout, new RegExp(`^examples/lock-service\\.ts: ${seeds} seeds hold, starting at seed 1\n`));
  assert.match(stdout, / crashes, .* lost messages/);
  assert.match(stdout, /goals reached by every seed: everybodyIsDone\n/);
});

test('a violation is shrunk, printed step by step, saved, and reproduced by the printed command', async () => {
  const trace = join(directory, 'forgetful.trace');
  const found = await runRecorded(['sim', FORGETFUL, '--seeds', '5', '--trace', trace]);
  assert.equal(found.code, 1);
  assert.match(found.stdout, /violates mutualExclusion after [\d.]+ ms: client1 and client2 hold the lock\n/);
  assert.match(found.stdout, /faults 3 → 1, operations 0 → 0, milliseconds 5,000 → [\d,]+, steps \d+ → 11\n/);
  assert.match(found.stdout, /injected fault:\n {2}at [\d.]+ ms, for [\d.]+ ms: server crashed\n/);
  assert.match(
    found.stdout,
    /client\d: holds was false, is now true\n\n6 unrelated steps omitted: --all shows them\n\nto reproduce: /,
  );
  assert.match(found.stdout, /\nto view: .* studio \S+forgetful-lock\.fixture\.ts --seed 1\n$/);
  const [, line = ''] = /to reproduce: coterie (.*)\n/.exec(found.stdout) ?? [];
  const again = await runRecorded(line.split(' '));
  assert.equal(again.code, 1);
  assert.equal(again.stdout.split('\n')[2], found.stdout.split('\n')[2]);

  const told = await runRecorded(['replay', trace]);
  assert.deepEqual([told.code, told.stderr], [0, '']);
  assert.match(told.stdout, /seed 1: \d+ steps, from the simulator\nsaved because of mutualExclusion: client1 and/);
  assert.match(told.stdout, /server crashes\n/);
  assert.match(
    told.stdout,
    /\nreplay matches: all effects of \d+ steps are identical\n\nto view: .* studio .*forgetful\.trace\n$/,
  );
});

test('replay prints the requested range of steps', async () => {
  const trace = join(directory, 'asked.trace');
  await runRecorded(['sim', EXAMPLE, '--seed', '2', '--trace', trace]);
  const { stdout } = await runRecorded(['replay', trace, '--from', '3', '--to', '9', '--node', 'server', '--json']);
  const lines = stdout
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line));
  assert.deepEqual(lines.pop().result, { type: 'same', steps: (await readFile(trace, 'utf8')).split('\n').length - 2 });
  assert.ok(lines.length >= 1);
  for (const { number, what } of lines) assert.ok(number >= 3 && number <= 9 && what.startsWith('server'), what);
});

test('replay with --to below --from, or check --from with a simulator trace, is a usage error', async () => {
  const trace = join(directory, 'bounds.trace');
  await runRecorded(['sim', EXAMPLE, '--seed', '2', '--trace', trace]);
  const replayed = await runRecorded(['replay', trace, '--from', '5', '--to', '2']);
  assert.equal(replayed.code, 2);
  assert.match(replayed.stderr, /--to must not be less than --from: got --from 5 --to 2/);
  const checked = await runRecorded(['check', EXAMPLE, '--from', trace]);
  assert.equal(checked.code, 2);
  assert.match(checked.stderr, /--from requires a trace saved by 'check --trace': .* comes from the simulator/);
});

test('a failure caused by nondeterminism or by a missing message is reported with that cause', async () => {
  const kernel = new URL('../../../exports/kernel.ts', import.meta.url);
  const printed = async (body: string, network: string): Promise<{ stdout: string; stderr: string }> => {
    const file = join(directory, `told-${body.length}.js`);
    const head = `import { Process } from '${kernel}'; let runs = 0;`;
    const a = `class A extends Process { n = 0; onMessage() { this.n += 1; } onStart() { ${body} } }`;
    const nodes = "const one = () => new Map([['', new A()]]); export const nodes = { a: one, b: one };";
    const spec = "export const spec = { invariants: { few: (w) => (w.process('a').n > 1 ? 'many' : null) } };";
    await writeFile(file, [head, a, nodes, spec, `export const scenario = { network: ${network} };`].join('\n'));
    return runRecorded(['sim', file, '--seed', '1']);
  };
  const chance = await printed('runs += 1; if (runs === 1) this.n = 2;', '{}');
  assert.match(chance.stderr, /A\.onStart.* is not deterministic: .*this\.n was 2, then 0/);
  const doubled = await printed("if (this.self === 'b') this.send('a', { type: 'x' });", '{ duplication: 1 }');
  assert.match(
    doubled.stdout,
    /injected fault:\n {2}at .* ms: \{type: "x"\} from b to a is duplicated: the network delivers it twice\n/,
  );
});

test('a liveness violation reports which message was lost, and why', async () => {
  const file = join(directory, 'once.js');
  const text = `import { Process } from '${new URL('../../../exports/kernel.ts', import.meta.url)}';
class Server extends Process { onMessage(from) { this.send(from, { type: 'answer' }); } }
class Client extends Process {
  answered = false;
  onStart() { this.send('server', { type: 'question' }); }
  onMessage() { this.answered = true; }
}
export const nodes = { server: () => new Server(), ann: () => new Client(), bob: () => new Client() };
export const spec = { eventually: { done: (w) => w.all(Client).filter(([, c]) => c.answered).length === 2 } };`;
  await writeFile(file, text);
  const { stdout } = await runRecorded(['sim', file]);
  assert.match(stdout, /violates done after/);
  assert.match(stdout, /\d+\. .* \{type: "(question|answer)"\} from \w+ to \w+ is lost: /);
  const spared = await runRecorded(['sim', file, '--without', 'drops,crashes,partitions']);
  assert.match(spared.stdout, /100 seeds hold/);
  const claiming = async (faults: string): Promise<{ stdout: string; stderr: string }> => {
    const claims = join(directory, `once-${faults.length}.js`);
    await writeFile(claims, `${text}\nexport const faults = ${faults};`);
    return runRecorded(['sim', claims]);
  };
  assert.match((await claiming("['pauses', 'duplicates', 'reordering', 'clocks']")).stdout, /100 seeds hold/);
  assert.match((await claiming("['fire']")).stderr, /'faults' may only contain crashes, pauses, .*: found "fire"/);
});

test('the naive lock of the tutorial fails with a counterexample nearly as short as that of the checker', async () => {
  const { stdout } = await runRecorded(['sim', 'examples/lock/naive.ts', '--seeds', '300']);
  const [, faults, steps] = / → (\d+), operations.* steps \d+ → (\d+)\n/.exec(stdout) ?? [];
  assert.deepEqual(
    [Number(faults), Number(steps)],
    [1, 8],
    'it is six for the checker, which does not count two starts',
  );
  assert.ok([...stdout.matchAll(/^ +\d+\. /gm)].length <= 9, stdout);
});

test("a counterexample includes a crash if the violation is the crashed process's absence", async () => {
  const file = join(directory, 'absent.ts');
  await writeFile(
    file,
    `import { address, Process } from 'coterie/kernel';
    class Server extends Process {
      onMessage(from) { this.send(from, 'answer'); }
    }
    class Client extends Process {
      isAnswered = false;
      onStart() { this.send(address('server'), 'question'); }
      onMessage() { this.isAnswered = true; }
    }
    export const nodes = { server: () => new Server(), client: () => new Client() };
    export const spec = { invariants: { serverIsThere: (world) =>
      world.all(Client).some(([, client]) => client.isAnswered) && world.all(Server).length === 0 ? 'gone' : null } };`,
  );
  const { code, stdout } = await runRecorded(['sim', file]);
  assert.equal(code, 1);
  assert.match(stdout, /injected fault:\n.*server crashed\n(?:.*\n)* .* ms {2}server crashes\n/);
});

test('an exception in a handler or an invariant is reported with its file and line, the innermost call first', async () => {
  const kernel = new URL('../../../exports/kernel.ts', import.meta.url);
  const module = (check: string): string => `import { Process } from '${kernel}';
class Server extends Process {
  onStart() { this.tally(undefined); }
  tally(votes) { return ${check}; }
  onMessage() {}
}
export const nodes = { server: () => new Map([['', new Server()]]) };
export const spec = { invariants: {
  sane: (world) => world.process('nobody').votes,
} };`;
  const cases = [
    ['votes.length', 'noProcessThrows', 'Server.tally', 4, 'Server.onStart', 3],
    ['0', 'sane', '(?:Object\\.)?sane', 9],
  ] as const;
  for (const [index, [check, property, ...frames]] of cases.entries()) {
    const file = join(directory, `throws-${index}.js`);
    await writeFile(file, module(check));
    const trace = join(directory, `throws-${index}.trace`);
    const { stdout } = await runRecorded(['sim', file, '--seed', '1', '--trace', trace]);
    const [name, line] = frames;
    assert.match(
      stdout,
      new RegExp(`violates ${property} .*: TypeError: .*\\n  at ${name} \\(.*${index}\\.js:${line}:\\d+\\)\\n`),
    );
    const { failing } = JSON.parse((await runRecorded(['sim', file, '--seed', '1', '--json'])).stdout);
    assert.deepEqual([failing.frames[0].file, failing.frames[0].line], [file, line]);
    assert.equal(failing.frames[1]?.function, frames[2]);
    if (property !== 'noProcessThrows') continue;
    assert.ok(stdout.includes(`replay ${trace} --module ${file} runs it again`));
    const replayed = await runRecorded(['replay', trace, '--module', file]);
    assert.match(replayed.stdout, new RegExp(`throws: .*\\n +at ${name} \\(.*${index}\\.js:${line}:\\d+\\)\\n`));
  }
});

test('replay exits with 1 and names the diverging step if the protocol has changed', async () => {
  const trace = join(directory, 'changed.trace');
  await runRecorded(['sim', EXAMPLE, '--seed', '2', '--trace', trace]);
  await writeFile(
    trace,
    (await readFile(trace, 'utf8')).replace('"type":"granted","turn":1', '"type":"granted","turn":9'),
  );
  const { code, stdout } = await runRecorded(['replay', trace]);
  assert.equal(code, 1);
  assert.match(stdout, /replay diverges at step \d+ \(line \d+ of the file\): expected .*turn: 9.*, found .*turn: 1/);
});

test('a scenario file specifies a module and its faults', async () => {
  const file = join(directory, 'server-crash.json');
  const text = `{
    // The server goes down in the middle of it.
    "about": "a crash of the server",
    "system": "${join(process.cwd(), EXAMPLE)}",
    "faults": [{ "type": "crash", "atMs": 100, "forMs": 500, "nodes": ["server"] }],
    "durationMs": 1000,
  }`;
  await writeFile(file, text);
  const { code, stdout } = await runRecorded(['sim', file, '--seed', '7', '--json']);
  assert.equal(code, 0);
  const { verdict, counts, seeds } = JSON.parse(stdout);
  assert.deepEqual([verdict, counts.crashes, seeds], ['holds', 1, 1]);
});

test('an interrupted simulation reports its progress, and exits with 3', async () => {
  const interrupted = async (): Promise<void> => {};
  const { code, stdout } = await runRecorded(['sim', EXAMPLE, '--seeds', '100000'], { interrupted });
  assert.equal(code, 3);
  assert.match(stdout, /cut short after \d+ of 100000 seeds, with no violation\n/);
});

test('input that cannot be simulated or replayed exits with 2 and a remedy', async () => {
  const bad = join(directory, 'bad.json');
  await writeFile(bad, '{\n  "system": "./x.ts",\n  "durationMs": "long"\n}\n');
  const misspelt = join(directory, 'misspelt.json');
  await writeFile(misspelt, '{\n  "system": "./x.ts",\n  "fault": []\n}\n');
  const noTrace = join(directory, 'no.trace');
  await writeFile(noTrace, 'hello\n');
  const cases: readonly (readonly [readonly string[], RegExp])[] = [
    [['sim', bad], /^coterie: .*\.json: line 3: durationMs: expected a number of at least 1, found "long"\n$/],
    [['sim', misspelt], /^coterie: .*misspelt\.json: line 3: fault: unknown field; expected one of: system, about, /],
    [['sim', './nowhere.json'], /^coterie: cannot read the scenario \.\/nowhere\.json: ENOENT/],
    [['sim', 'leadercrash'], /^coterie: unknown scenario leadercrash: did you mean leader-crash\? For your own/],
    [['sim', 'year-of-a-cluster', '--seeds', '2'], /^coterie: --seeds does not apply to a year-of-a-cluster/],
    [
      ['sim', 'src/cli/output/columns.ts'],
      /^coterie: src\/cli\/output\/columns\.ts exports no nodes: write, for example, `export/,
    ],
    [['sim', EXAMPLE, '--seeds', '0'], /^coterie: --seeds must be an integer of at least 1: got '0'\n$/],
    [['replay', noTrace], /^coterie: .*no\.trace is not a valid trace: line 1 of the trace: invalid JSON/],
  ];
  for (const [typed, expected] of cases) {
    const { code, stderr } = await runRecorded(typed);
    assert.match(stderr, expected);
    assert.equal(code, 2, stderr);
  }
});

test('every shipped scenario is listed in the help', async () => {
  const { stdout } = await runRecorded(['sim', '--help']);
  for (const file of await readdir('scenarios')) assert.ok(stdout.includes(file.replace('.jsonc', '')), file);
});

test('part of a year of a cluster is simulated, and saved as a picture', async () => {
  const report = join(directory, 'year.html');
  const typed = ['sim', 'year-of-a-cluster', '--days', '4', '--machines', '20', '--report', report];
  const { code, stdout, stderr } = await runRecorded(typed);
  assert.deepEqual([code, stderr], [0, '']);
  assert.match(stdout, /^year-of-a-cluster, seed 1: holds: no acknowledged write was lost/);
  assert.match(stdout, /writes acknowledged {6}[1-9].* of them cross-shard\n {2}lost writes +0\n/);
  assert.match(await readFile(report, 'utf8'), /^<!doctype html>[\s\S]*<svg [\s\S]*<\/html>\n$/);
  const json = JSON.parse((await runRecorded([...typed, '--json'])).stdout);
  assert.deepEqual([json.verdict, json.lostWrites, json.groups.length], ['holds', 0, 2]);
});

test('a module that cannot be loaded, has a misspelt field, or has no properties is a usage error', async () => {
  const nodes = 'export const nodes = { a: () => new Map() };';
  const cases: readonly (readonly [string, RegExp])[] = [
    ['}', /cannot load .*: Unexpected token/],
    [nodes, /no properties to check: export some/],
    [`${nodes}export const spec = { invariant: {} };`, /'spec' has an unknown field 'invariant'/],
    [`${nodes}export const invariants = {};`, /'invariants' is ignored as a top-level export/],
  ];
  for (const [index, [text, message]] of cases.entries()) {
    const file = join(directory, `wrong-${index}.js`);
    await writeFile(file, text);
    const { code, stdout, stderr } = await runRecorded(['sim', file]);
    assert.deepEqual([code, stdout], [2, '']);
    assert.match(stderr, message);
  }
  const missing = await runRecorded(['sim', join(directory, 'nowhere.ts')]);
  assert.equal(missing.code, 2);
  assert.match(missing.stderr, /cannot load .*nowhere\.ts/);
});
