import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

const directory = temporaryDirectory();

/** Writes a protocol module as a user would. `text` starts on line 2. */
async function protocol(name: string, text: string): Promise<string> {
  const file = join(directory, `${name}.ts`);
  await writeFile(file, `import { Process } from 'coterie/kernel';${text}`);
  return file;
}

test("invariants are not checked until all nodes have booted, or midway through a node's boot", async () => {
  const file = await protocol(
    'bank',
    `
    class Account extends Process { money = 0; onStart() { this.money = 100; } onMessage() {} }
    const bank = () => new Map([['one', new Account()], ['two', new Account()]]);
    export const nodes = { a: bank, b: bank };
    const sum = (world) => world.all(Account).reduce((sum, [, { money }]) => sum + money, 0);
    export const spec = {
      invariants: { conserved: (world) => (sum(world) >= 200 && sum(world) % 200 === 0 ? null : 'money is missing') },
      steps: { bIsThere: (_, after) => (after.process('b/one').money <= 100 ? null : 'too much') },
    };
    export const scenario = { faults: [{ type: 'crash', atMs: 10, forMs: 10, nodes: ['a'] }] };`,
  );
  assert.equal((await runRecorded(['check', file])).code, 0);
  assert.match((await runRecorded(['sim', file, '--seeds', '3'])).stdout, /3 seeds hold/);
});

const COPIES = `
  class Replica extends Process {
    has = true;
    onStart() { this.setTimer('ask', 10); }
    onTimer() { if (this.has) this.send(this.self === 'a' ? 'b' : 'a', { type: 'drop' }); }
    onMessage() { this.has = false; }
  }
  class Bystander extends Process { ticks = 0; onStart() { this.ticks += 1; } onMessage() {} }
  export const nodes = { a: () => new Replica(), b: () => new Replica(), c: () => new Bystander() };
  export const spec = { invariants: { aCopyIsLeft: (world) => (world.all(Replica).some(([, { has }]) => has) ? null : 'none') } };
  export const faults = [];`;

test('a counterexample about lost data shows every node that held it, and omits uninvolved nodes', async () => {
  const { stdout } = await runRecorded(['sim', await protocol('copies', COPIES)]);
  assert.match(stdout, /violates aCopyIsLeft .*\n.*\nthe counterexample needs no faults\n/);
  for (const node of ['a', 'b']) assert.match(stdout, new RegExp(`${node}: has was true, is now false`));
  assert.doesNotMatch(stdout, /c starts/);
});

test('a shrunk counterexample keeps the crash that makes an invariant throw', async () => {
  const file = await protocol(
    'unguarded',
    `
    class Server extends Process { n = 0; onStart() { this.setTimer('t', 10); } onTimer() { this.onStart(); } onMessage() {} }
    export const nodes = { a: () => new Server(), b: () => new Server() };
    export const spec = { invariants: { few: (world) => (world.process('a').n > 5 ? 'many' : null) } };
    export const faults = ['crashes'];`,
  );
  assert.match((await runRecorded(['sim', file])).stdout, /injected fault:\n.* a crashed\n(?:.*\n)*.* a crashes\n/);
});

test('a counterexample includes the step that wrote what a process reads from storage', async () => {
  const file = await protocol(
    'stored',
    `
    class Keeper extends Process {
      constructor(storage) { super(); this.storage = storage; this.found = storage.get('k') !== undefined; }
      onStart() { this.setTimer('write', 1); }
      onTimer(timer) {
        if (timer === 'flush') return this.flush({ type: 'flushed' });
        this.storage.set('k', Uint8Array.of(1));
        this.setTimer('flush', 1);
      }
      onMessage() {}
    }
    export const nodes = { a: ({ storage }) => new Keeper(storage()) };
    export const spec = { invariants: { forgets: (world) => (world.process('a')?.found ? 'it is found' : null) } };
    export const faults = ['crashes'];`,
  );
  const { stdout } = await runRecorded(['sim', file]);
  assert.match(
    stdout,
    /write.* fires at a\n(?:.*\n)*.*flush.* fires at a\n(?:.*\n)*.* a crashes\n(?:.*\n)*.* a starts\n/,
  );
});

test('a message lost midway through a long run is shown, and not described as recovered', async () => {
  const file = await protocol(
    'pings',
    `
    class Server extends Process { onMessage(from, { n }) { this.send(from, { type: 'pong', n }); } }
    class Client extends Process {
      n = 0; ticks = 0; waits = false;
      onStart() { this.setTimer('go', 50); }
      onTimer() {
        if (++this.ticks < 150) this.setTimer('go', 50);
        if (this.waits && this.n === 50) return;
        this.waits = true;
        this.send('server', { type: 'ping', n: this.n });
      }
      onMessage(_, { n }) { if (n === this.n) { this.n += 1; this.waits = false; } }
    }
    export const nodes = { server: () => new Server(), client: () => new Client() };
    export const spec = { eventually: { done: (world) => world.process('client').n > 55 } };
    export const scenario = { network: { loss: 0.1 } };`,
  );
  const trace = join(directory, 'pings.trace');
  const found = await runRecorded(['sim', file, '--trace', trace]);
  assert.match(
    found.stdout,
    /violates done .*: not reached within 20000 ms, during which the only faults were random message loss/,
  );
  for (const { stdout } of [found, await runRecorded(['replay', trace, '--module', file])]) {
    assert.match(stdout, /\d+\. .* \{type: "p[io]ng", n: 50\} from \w+ to \w+ is lost: /);
    assert.doesNotMatch(stdout, /heal/);
  }
});

const QUIET = `
  class Quiet extends Process { onMessage() {} }
  const oops = () => null.field;
  export const spec = { invariants: { fine: () => null }, goals: { some: () => GOAL } };`;

for (const [what, goal, more, commands] of [
  [
    'a restart',
    'true',
    'export const nodes = { a: ({ life }) => (life > 1 ? oops() : new Quiet()) };',
    ['sim', 'check'],
  ],
  ['a first boot', 'true', 'export const nodes = { a: () => oops() };', ['sim', 'check']],
  ['a goal', 'oops()', 'export const nodes = { a: () => new Quiet() };', ['sim', 'check']],
  ['a judge', 'true', 'export const nodes = { a: () => new Quiet() }; export const judge = oops;', ['sim']],
  ['a workload', 'true', 'export const nodes = { a: () => new Quiet() }; export const workload = oops;', ['sim']],
] as const) {
  test(`an exception in ${what} is reported with its file and line, in JSON too`, async () => {
    const file = await protocol(what.replaceAll(' ', '-'), `${QUIET.replace('GOAL', goal)}\n${more}`);
    for (const command of commands) {
      const words = [command, file, ...(command === 'check' ? ['--faults', 'crashes=1'] : [])];
      const text = await runRecorded(words);
      assert.notEqual(text.code, 0);
      assert.match(
        text.stdout + text.stderr,
        /reading 'field'.*\n(?:.*\n)* +at \S*(?:oops|judge|workload) \(.*\.ts:3:\d+\)/,
      );
      const json = await runRecorded([...words, '--json']);
      assert.match(json.stdout + json.stderr, /"frames":\[\{"function":"[^"]*","file":"[^"]*\.ts","line":3,/);
    }
  });
}

test('an exception on a real node is reported with its file and line', async () => {
  const file = await protocol(
    'real',
    `
    class Careless extends Process { onStart() { this.setTimer('t', 1); } onTimer() { null.field; } onMessage() {} }
    export const nodes = { a: () => new Careless() };`,
  );
  const { stderr } = await runRecorded(['run', file, '--seconds', '60']);
  assert.match(stderr, /a failed: .*reading 'field'.*\n {2}at Careless\.onTimer \(.*real\.ts:2:\d+\)\n/);
});

test('an exception in a node ends a real run, whatever its cause', async () => {
  const file = await protocol(
    'uncloneable',
    `
    class Careless extends Process {
      onStart() { this.setTimer('t', 1); }
      onTimer() { throw new Error('boom', { cause: { retry() {} } }); }
      onMessage() {}
    }
    export const nodes = { a: () => new Careless() };`,
  );
  const { code, stderr } = await runRecorded(['run', file, '--seconds', '60']);
  assert.equal(code, 1);
  assert.match(stderr, /a failed: boom\n {2}at Careless\.onTimer /);
});

test('stack frames keep file names with spaces, parentheses and non-ASCII letters', async () => {
  const file = await protocol(
    'büro (copy)',
    `${QUIET.replace('GOAL', 'oops()')}\nexport const nodes = { a: () => new Quiet() };`,
  );
  const { failing } = JSON.parse((await runRecorded(['sim', file, '--json'])).stdout);
  assert.deepEqual([failing.property, failing.frames[0].file], ['some', file]);
});

/** A protocol in which each node toggles a boolean at given times. */
const SWITCHES = `
  class Switch extends Process {
    isOn = false;
    constructor(times) { super(); this.times = times; }
    onStart() { for (const ms of this.times) this.setTimer(\`at \${ms}\`, ms); }
    onTimer() { this.isOn = !this.isOn; }
    onMessage() {}
  }
  export const nodes = { a: () => new Switch([10, 20]), b: () => new Switch([30]) };
  const isOn = (world, at) => world.process(at).isOn;
  export const faults = [];`;

for (const [kind, spec] of Object.entries({
  invariants: "(world) => (isOn(world, 'b') && !isOn(world, 'a') ? 'b is alone' : null)",
  steps: "(before, after) => (!isOn(before, 'b') && isOn(after, 'b') && !isOn(after, 'a') ? 'b is alone' : null)",
})) {
  test(`a counterexample for ${kind} includes a process that has returned to its initial state`, async () => {
    const file = await protocol(kind, `${SWITCHES}\nexport const spec = { ${kind}: { together: ${spec} } };`);
    assert.match(
      (await runRecorded(['sim', file])).stdout,
      /a: isOn was true, is now false\n(?:.*\n)*.*b: isOn was false/,
    );
  });
}

test('a counterexample for a stateful invariant omits no process', async () => {
  const spec = `let wasOn = false; export const spec = { invariants: { first: (world) => {
    const was = wasOn;
    wasOn = !isOn(world, 'b') && (was || isOn(world, 'a'));
    return was && isOn(world, 'b') ? 'a was first' : null;
  } } };`;
  const { stdout } = await runRecorded(['sim', await protocol('remembers', SWITCHES + spec), '--as-is']);
  assert.match(stdout, /a was first\n(?:.*\n)*.*a: isOn was false, is now true/);
});

const BOSSES = `
  class Worker extends Process { isReady = false; onStart() { this.isReady = true; } onMessage() {} }
  class Boss extends Process {
    onStart() { this.setTimer('hire', this.self === 'a/boss' ? 10 : 20); }
    onTimer(timer) {
      if (timer === 'fire') return this.retire('worker');
      this.spawn('worker', null);
      this.setTimer('fire', 100);
    }
    onMessage() {}
  }
  const firm = () => Object.assign(() => new Map([['boss', new Boss()]]), { spawn: () => new Worker() });
  export const nodes = { a: firm(), b: firm() };
  export const faults = ['crashes'];`;

test('spawned processes are reported with their parents', async () => {
  const spec = "export const spec = { invariants: { one: (world) => (world.all(Worker).length > 1 ? 'two' : null) } };";
  const { stdout } = await runRecorded(['sim', await protocol('spawned', BOSSES + spec)]);
  for (const node of ['a', 'b']) assert.match(stdout, new RegExp(`${node}/boss spawns 'worker'`));
});

for (const [claim, code, spec] of [
  [
    'invariants are checked after a crash',
    1,
    "invariants: { up: (world) => (world.all(Boss).length === 0 ? 'down' : null) }",
  ],
  [
    'step properties see the removal of a child process',
    1,
    "steps: { stay: (one, next) => (next.all(Boss).length === 2 && next.all(Worker).length < one.all(Worker).length ? 'gone' : null) }",
  ],
  [
    'processes start within the step that spawns them',
    0,
    "steps: { ready: (one, next) => ([...one.all(Worker), ...next.all(Worker)].every(([, { isReady }]) => isReady) ? null : 'half') }",
  ],
] as const) {
  test(`in the simulator as in the checker, ${claim}`, async () => {
    const file = await protocol(claim.replaceAll(' ', '-'), `${BOSSES}\nexport const spec = { ${spec} };`);
    const ends = [await runRecorded(['check', file, '--faults', 'crashes=2']), await runRecorded(['sim', file])];
    assert.deepEqual(
      ends.map((end) => end.code),
      [code, code],
    );
  });
}
