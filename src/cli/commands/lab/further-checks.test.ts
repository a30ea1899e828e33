// Slow: the quick run omits this file.
// Needs its own process: it loads mutants of catalogue entries.
import assert from 'node:assert/strict';
import { registerHooks } from 'node:module';
import { type TestContext, test } from 'node:test';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

test("check also explores a catalogue protocol's additional instances, unless a flag changes the search", async () => {
  const { code, stdout } = await runRecorded(['check', 'central-lock']);
  assert.equal(code, 0);
  assert.match(stdout, /\n {2}central-lock\/checks\/two-turns: holds, \d+ states\n/);

  const reportOf = async (...flags: string[]) =>
    JSON.parse((await runRecorded(['check', 'central-lock', '--json', ...flags])).stdout);
  const { file, checks } = await reportOf();
  assert.deepEqual(
    [file, checks[0].file, checks[0].verdict],
    ['central-lock', 'central-lock/checks/two-turns', 'holds'],
  );
  assert.equal((await reportOf('--faults', 'drops=0')).checks, undefined);
});

/** Injects a bug into a catalogue file, which this process must not have loaded yet. */
function plant(t: TestContext, file: string, code: string, replacement: string): void {
  const hooks = registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      if (!url.endsWith(`/${file}`)) return loaded;
      assert.ok(String(loaded.source).includes(code), `${file} must contain ${code}`);
      return { ...loaded, source: String(loaded.source).replace(code, replacement) };
    },
  });
  t.after(() => hooks.deregister());
}

test('a bug found only in an additional instance fails the check, which names that instance', async (t) => {
  plant(t, 'message-broker/topics.ts', 'return words.length === 0;', 'return true;');
  const { code, stdout } = await runRecorded(['check', 'message-broker']);
  assert.equal(code, 1);
  assert.match(
    stdout,
    /^message-broker\/checks\/routing: Violation found.*Invariant 'processedOnceInOrder' is violated/s,
  );
  assert.match(stdout, /to view: .* studio message-broker\/checks\/routing /);
});

test("an additional instance's counterexample is reported even if the main search missed a goal", async (t) => {
  plant(t, 'lease/lease.ts', "this.send(from, { type: 'granted'", "if (!from.endsWith('bob')) $&");
  const { code, stdout } = await runRecorded(['check', 'lease']);
  assert.match(stdout, /^lease\/checks\/every-client: Violation found.*'everyClientGetsTheLease' is violated/s);
  assert.equal(code, 1);
});
