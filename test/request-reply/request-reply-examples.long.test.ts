import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { type Printed, runRecorded } from '../../src/cli/recorded-terminal.fixture.ts';
import { ROOT } from '../support/paths.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const EXAMPLES = join(ROOT, 'examples/request-reply');
const RULE = "Rule = 'incarnations'";

describe('the example of at-most-once', () => {
  const directory = temporaryDirectory();

  /** Writes the file with another rule, as who reads it would change it. */
  async function withRule(rule: string): Promise<string> {
    const source = await readFile(join(EXAMPLES, 'at-most-once.ts'), 'utf8');
    assert.ok(source.includes(RULE), 'one word is the rule');
    const file = join(directory, `${rule}.ts`);
    const rules = pathToFileURL(join(EXAMPLES, 'rules.ts')).href;
    await writeFile(file, source.replace(RULE, `Rule = '${rule}'`).replace("'./rules.ts'", `'${rules}'`));
    return file;
  }

  async function run(command: 'check' | 'sim', rule: string): Promise<Printed> {
    const printed = await runRecorded([command, await withRule(rule)]);
    assert.equal(printed.stderr, '');
    return printed;
  }

  for (const [rule, states] of [
    ['incarnations', '11,877'],
    ['persisted', '8,368'],
    ['silence', '2,490'],
  ] as const) {
    test(`holds with ${rule}, in every run and in every seed: ${states} states`, async () => {
      const checked = await run('check', rule);
      assert.equal(checked.code, 0);
      assert.match(
        checked.stdout,
        new RegExp(`Every property holds\\. [\\d,]+ states generated, ${states} distinct states`),
      );
      for (const goal of ['answered', 'unknown']) assert.match(checked.stdout, new RegExp(`'${goal}' is reached in`));
      const simulated = await run('sim', rule);
      assert.equal(simulated.code, 0);
      assert.match(simulated.stdout, /100 seeds hold/);
      assert.match(simulated.stdout, /400 crashes/);
      assert.doesNotMatch(simulated.stdout, /no seed reached/);
    });
  }

  test('is violated with nothing, and explained step by step', async () => {
    const checked = await run('check', 'nothing');
    assert.equal(checked.code, 1);
    assert.match(checked.stdout, /'atMostOnce' is violated after 9 steps: call deposit 1 was executed 2 times/);
    assert.match(checked.stdout, / 6\. bank crashes\n {2}7\. bank restarts\n/);
    assert.match(checked.stdout, / 9\. .*\n(?: {7}.*\n)*.* deposits\.get\("deposit 1"\) was 1, is now 2\n/);
    const simulated = await run('sim', 'nothing');
    assert.equal(simulated.code, 1);
    assert.match(simulated.stdout, /seed \d+ violates atMostOnce after .* ms: call deposit \d+ was executed 2 times/);
  });
});

describe('the comparison of the rules for a crash', () => {
  function compare(...typed: readonly string[]): Promise<{ readonly stdout: string; readonly stderr: string }> {
    return promisify(execFile)(process.execPath, [
      '--conditions=coterie-source',
      join(EXAMPLES, 'crash-rules.ts'),
      ...typed,
    ]);
  }

  test('computes for each rule what it costs and gives', async () => {
    const { stdout, stderr } = await compare('--seeds', '2');
    assert.equal(stderr, '');
    const lines = stdout.trimEnd().split('\n');
    assert.equal(new Set(lines.map(({ length }) => length)).size, 1, 'columns are aligned');
    const rules = new Map(lines.slice(2).map((line) => [line.split(' ')[0], line.split(/ {2,}/).slice(1)]));
    assert.deepEqual([...rules.keys()], ['nothing', 'persisted', 'silence', 'incarnations']);
    const numbers = (rule: string): number[] =>
      rules.get(rule)?.map((cell) => Number(cell.replace(/,| ms/g, ''))) ?? [];
    for (const rule of ['nothing', 'persisted', 'silence', 'incarnations']) {
      const [calls = 0, twice = 0, answered = 0, unknown = 0, notExecuted = 0] = numbers(rule);
      assert.equal(calls, 1_198);
      assert.equal(answered + unknown + notExecuted, calls, 'every call has one outcome');
      assert.equal(twice > 0, rule === 'nothing', rule);
    }
    assert.ok((numbers('persisted')[6] ?? 0) >= 1.9, stdout);
    const firstMs = (rule: string): number => numbers(rule)[5] ?? 0;
    assert.ok(firstMs('silence') > 5_600 && firstMs('incarnations') < 1_000, stdout);
  });

  test('lists its options, and refuses others', async () => {
    assert.match((await compare('--help')).stdout, /--seeds N/);
    await assert.rejects(compare('--seeds', 'some'), { code: 2, stderr: /a whole number from 1 to 1000/ });
  });
});
