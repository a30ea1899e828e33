import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { ROOT } from '../support/paths.ts';
import { seedCount } from '../support/seeds.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { read } from './pages.ts';

const guide = read('docs/guide/testing.md');
const files = Array.from(guide.matchAll(/```js\n(\/\/ (\S+)\n.*?)```/gs), ([, code, name]) => ({ name, code }));
const [lostMail, survived, doubleDeposit] = Array.from(guide.matchAll(/```text\n(.*?)```/gs), ([, text]) => text);

/** Writes the guide's files into a project. A file that is shown twice has its bug the first time. */
function project(t: TestContext, version: 'buggy' | 'fixed') {
  const cwd = temporaryDirectory(t);
  mkdirSync(join(cwd, 'node_modules'));
  symlinkSync(ROOT, join(cwd, 'node_modules/coterie'));
  const write = (name: string, code: string) => writeFileSync(join(cwd, name), code);
  for (const { name, code } of version === 'buggy' ? files.toReversed() : files) write(name, code);
  const edit = (name: string, from: string | RegExp, to: string) => {
    const code = readFileSync(join(cwd, name), 'utf8');
    assert.notEqual(code.replace(from, to), code, `${name} lacks ${from}`);
    write(name, code.replace(from, to));
  };
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, TMPDIR: cwd };
  const run = (file: string) =>
    promisify(execFile)(process.execPath, ['--conditions=coterie-source', file], { cwd, env });
  const fails = (file: string, shown: string) =>
    assert.rejects(run(file), ({ stdout }) => {
      for (const line of shown.trim().split('\n'))
        assert.ok(outline(stdout).includes(outline(line)), `${line}\n${stdout}`);
      return true;
    });
  const addOptions = (name: string, options: string) => edit(name, 'thorough: true', `thorough: true, ${options}`);
  return { write, edit, addOptions, run, fails };
}

test('the tests that the testing guide shows without a bug pass', async (t) => {
  const { run } = project(t, 'fixed');
  for (const name of ['history', 'faults', 'rates', 'instances']) await run(`${name}.test.mjs`);
});

test("the guide's first shop loses a mail, and the printed options replay that", async (t) => {
  const { edit, fails } = project(t, 'buggy');
  await fails('mail.test.mjs', lostMail);
  edit('mail.test.mjs', /{ thorough: .*? }/, /to reproduce: simulate\((.*), …/.exec(lostMail)[1]);
  await fails('mail.test.mjs', lostMail);
});

test("the guide's second shop passes", async (t) => {
  const { addOptions, run } = project(t, 'fixed');
  addOptions('mail.test.mjs', `seeds: ${seedCount(50, 200)}`);
  const { stdout } = await run('mail.test.mjs');
  assert.ok(outline(stdout).includes(outline(survived)), stdout);
});

test("the guide's second shop fails without its attempts, and without its timeout", async (t) => {
  for (const [from, to, fault] of [
    ['attempts: 1_000, ', '', /the order has no mail.*failed at attempt 5 of 5/s],
    ["'POST', signal", "'POST'", /the order has no mail.*never got an answer/s],
  ] as const) {
    const { edit, run } = project(t, 'fixed');
    edit('shop.mjs', from, to);
    await assert.rejects(run('mail.test.mjs'), { stdout: fault });
  }
});

test("the guide's deposit counts twice, unless it has an id", async (t) => {
  const { edit, addOptions, run, fails } = project(t, 'buggy');
  await fails('deposit.test.mjs', doubleDeposit);
  edit('gateway.mjs', 'for (;;)', 'for (const id = Math.random(); ; )');
  edit('gateway.mjs', "method: 'POST',", "method: 'POST', headers: { id },");
  edit('bank.mjs', 'let balance = 0;', 'const ids = new Set();\nlet balance = 0;');
  edit('bank.mjs', 'balance += 10', 'balance = 10 * ids.add(request.headers.id).size');
  addOptions('deposit.test.mjs', `seeds: ${seedCount(20, 200)}`);
  await run('deposit.test.mjs');
});

test("the guide's test of a leader finds reads from memory, and passes reads from the store", async (t) => {
  const { write, addOptions, run } = project(t, 'fixed');
  write('service.mjs', leaderService('remembered'));
  await assert.rejects(run('leader.test.mjs'), { stderr: /not linearizable.*\n(one|two):\n.*lost its lease/s });
  write('service.mjs', leaderService("(await store.get('value'))?.valueText"));
  addOptions('leader.test.mjs', `seeds: ${seedCount(5, 200)}, faultPoints: { runsMax: ${seedCount(10, 300)} }`);
  await run('leader.test.mjs');
});

/** A service whose leader checks its term every five seconds, and answers reads with the expression `read`. */
function leaderService(read: string): string {
  return `
    import { createServer } from 'node:http';
    import { text } from 'node:stream/consumers';
    import { setTimeout as sleep } from 'node:timers/promises';
    import { connect } from 'coterie';

    const store = connect(process.env.SERVERS);
    let term = null;
    let remembered;
    createServer(async (request, response) => {
      try {
        const { holds } = term;
        if (request.method === 'GET') return response.end(${read});
        const value = await text(request);
        await store.transact((tx) => tx.put('value', value), { if: holds });
        remembered = value;
      } catch {
        response.statusCode = 503;
      }
      response.end();
    }).listen(3000);
    const won = await store.elect('leader', { value: 'me' });
    remembered = (await store.get('value'))?.valueText;
    term = won;
    while (!term.signal.aborted) await sleep(5_000);
    term = null;`;
}

/** Times, counts and the trace's name change with every detail of the simulator. */
function outline(text: string): string {
  return text.replaceAll(/\S+\.trace|[\d.]+|\s+/g, '');
}
