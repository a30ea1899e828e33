import assert from 'node:assert/strict';
import { readFile, writeFile } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { describe, it } from 'node:test';
import { temporaryDirectory } from '../../../../test/support/temporary-directory.ts';
import { type Printed, runRecorded } from '../../recorded-terminal.fixture.ts';

const STALE = 'examples/histories/stale-read.edn';

function verify(...typed: readonly string[]): Promise<Printed> {
  return runRecorded(['verify', ...typed]);
}

async function refused(typed: readonly string[], message: string): Promise<void> {
  assert.deepEqual(await verify(...typed), { code: 2, stdout: '', stderr: `coterie: ${message}\n` });
}

/**
 * Returns an intractable history: 60 concurrent adds and a read that matches no sum of them, so every subset must be
 * tried.
 */
function hopeless(): string {
  const adds = Array.from({ length: 60 }, (_, index) => ({ type: 'add', by: 2 ** (index % 50) + index }));
  const lines = adds.map((input, index) => ({ client: `c${index}`, invokeAt: 0, completeAt: 10, input }));
  const read = { client: 'r', invokeAt: 1, completeAt: 9, input: { type: 'read' }, output: 0.5 };
  return [...lines, read].map((line) => JSON.stringify(line)).join('\n');
}

describe('coterie verify', () => {
  const directory = temporaryDirectory();

  async function file(name: string, text: string): Promise<string> {
    const path = join(directory, name);
    await writeFile(path, text);
    return path;
  }

  it('exits with 0 for a valid history and 1 for a violation, also with JSON output', async () => {
    const violated = await verify(STALE, '--model', 'register', '--json');
    assert.equal(violated.code, 1);
    const { verdict, operations, placed, cannotPlace } = JSON.parse(violated.stdout);
    const input = { type: 'read' };
    assert.deepEqual(
      { verdict, operations, placed, cannotPlace },
      {
        verdict: 'violated',
        operations: 7,
        placed: 4,
        cannotPlace: { client: '2', invokeAt: 13000, completeAt: 16000, input, output: 1 },
      },
    );
    const holds = await verify(STALE, '--model', 'cas-register', '--consistency', 'causal', '--json');
    assert.equal(holds.code, 0);
    assert.equal(JSON.parse(holds.stdout).verdict, 'holds');
    const skew = await verify('examples/histories/write-skew.edn', '--model', 'list-append', '--json');
    assert.equal(skew.code, 1);
    assert.equal(JSON.parse(skew.stdout).anomalies[0].name, 'G2-item');
  });

  it('shows progress, and exits with 3 if the search stops early', async () => {
    const path = await file('hopeless.jsonl', hopeless());
    const shown: string[] = [];
    const progress = (line: string | null): void => void shown.push(line ?? '');
    const { code, stdout } = await runRecorded(['verify', path, '--model', 'counter', '--seconds', '1'], { progress });
    assert.equal(code, 3);
    assert.match(
      stdout,
      /hopeless.jsonl: unknown\. 61 operations of 61 clients.*\nunknown: the search reached its limit/,
    );
    assert.match(shown[0] ?? '', /^checking: 0\.\d s of 1, \d+ of 61 operations ordered$/);
    assert.equal(shown.at(-1), '');
  });

  it('accepts a time limit in fractions of a second', async () => {
    const path = await file('hopeless.jsonl', hopeless());
    const { code } = await verify(path, '--model', 'counter', '--seconds', '0.01');
    assert.equal(code, 3);
    for (const [wrong, why] of [
      ['0', 'the minimum is 1ms'],
      ['x', 'write a number without a sign, then the unit'],
    ]) {
      await refused(
        [STALE, '--model', 'register', '--seconds', wrong],
        `--seconds must be a duration, such as 30s, 1h30m or 7d: got '${wrong}'; ${why}`,
      );
    }
  });

  it('exits with 3 if the history is inconclusive', async () => {
    const fork = ['[["w","x",1]]', '[["w","y",1]]', '[["r","x",1],["r","y",null]]', '[["r","y",1],["r","x",null]]'];
    const event = (process: number, type: string, value: string, time: number): string =>
      `{"process":${process},"type":"${type}","f":"txn","value":${value},"time":${time}}`;
    const lines = [
      ...fork.map((_, process) => event(process, 'invoke', '[]', 1)),
      ...fork.map((value, process) => event(process, 'ok', value, 9)),
    ];
    const path = await file('fork.jsonl', lines.join('\n'));
    const { code, stdout } = await verify(path, '--model', 'rw-register', '--isolation', 'consistent-view');
    assert.equal(code, 3);
    assert.match(stdout, /unknown whether consistent-view holds/);
    assert.equal((await verify(path, '--model', 'rw-register', '--isolation', 'snapshot')).code, 1);
  });

  it('warns if every operation has an unknown outcome, because the check is then vacuous', async () => {
    const path = await file('open.jsonl', '{"client":"a","invokeAt":0,"input":{"type":"read"}}\n');
    assert.deepEqual((await verify(path, '--model', 'register')).stderr.split('\n'), [
      `coterie: warning: no operation in ${path} is known to have succeeded, so the check passes trivially: does the history lack its completion records (type ok, or a completeAt field)?`,
      '',
    ]);
    assert.equal((await verify(STALE, '--model', 'register')).stderr, '');
  });

  it('includes sets and maps in JSON output', async () => {
    const read = '{:process 0 :type :invoke :f :read} {:process 0 :type :ok :f :read :value #{{1 2}}}';
    const { stdout } = await verify(await file('set.edn', read), '--model', 'register', '--json');
    assert.deepEqual(JSON.parse(stdout).cannotPlace.output, [[[1, 2]]]);
  });

  it('reads stdin', async () => {
    const input = async () => readFile(STALE, 'utf8');
    const { code, stdout } = await runRecorded(['verify', '-', '--model', 'register'], { input });
    assert.equal(code, 1);
    assert.match(stdout, /^-: violated/);
  });

  it('draws the history, with the violation marked', async () => {
    const out = join(directory, 'stale.html');
    const { stdout } = await verify(STALE, '--model', 'register', '--html', out);
    assert.ok(stdout.endsWith(`timeline saved to ${out}\n`));
    const page = await readFile(out, 'utf8');
    assert.match(page, /<a id="o4" class="read offending"[^>]*title="read -> 1\nclient 2, 13000 to 16000">/);
    assert.equal(page.match(/class="(read|write)[^"]*" style=/g)?.length, 7);
    await refused(
      [STALE, '--model', 'register', '--html', join(directory, 'no', 'where.html')],
      `cannot write the HTML report: ENOENT: no such file or directory, open '${join(directory, 'no', 'where.html')}'`,
    );
  });

  it('reports invalid arguments, histories and models', async () => {
    await refused(
      [STALE],
      'missing --model; expected one of: register, cas-register, kv, queue, lock, counter, mutex, list-append, rw-register',
    );
    await refused([STALE, '--model', 'regster'], "unknown model 'regster': did you mean 'register'?");
    await refused(
      [STALE, '--model', 'kv', '--isolation', 'serializable'],
      'kv is a model of single operations, not transactions: use --consistency, not --isolation',
    );
    await refused(
      [STALE, '--model', 'list-append', '--consistency', 'causal'],
      'list-append is a transaction model: use --isolation, not --consistency',
    );
    const missing = resolve('nowhere.edn');
    await refused(
      [missing, '--model', 'kv'],
      `cannot read the history: ENOENT: no such file or directory, open '${missing}'`,
    );
    await refused(
      [STALE, '--model', 'queue'],
      `${STALE}: line 2: unknown operation 'write' (this model supports enqueue and dequeue): choose another --model`,
    );
    const noModel = await file('no-model.js', 'export const x = 1;\n');
    await refused(
      [STALE, '--model', noModel],
      `${noModel} must export a model, such as \`export const model = { name, init, run }\`; see docs/lab/histories.md`,
    );
    const throwing = await file(
      'throwing.js',
      "export const model = { init: () => 0, run() { throw new Error('no'); } };\n",
    );
    await refused([STALE, '--model', throwing], `${STALE} cannot be checked: no\n  at run (${throwing}:1:53)`);
  });
});
