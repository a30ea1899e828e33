// Needs its own process: it loads a mutant of the message broker.
import assert from 'node:assert/strict';
import { registerHooks } from 'node:module';
import { test } from 'node:test';
import { runRecorded } from '../../recorded-terminal.fixture.ts';

test('check explores the further instances of a catalogue entry, unless a flag changes the search', async () => {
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

test('a bug that only a further instance shows fails the check, which names that instance', async (t) => {
  const hooks = registerHooks({
    load(url, context, nextLoad) {
      const loaded = nextLoad(url, context);
      if (!url.endsWith('/message-broker/message-broker.ts')) return loaded;
      return { ...loaded, source: String(loaded.source).replace('words.length === wanted.length && ', '') };
    },
  });
  t.after(() => hooks.deregister());
  const { code, stdout } = await runRecorded(['check', 'message-broker']);
  assert.equal(code, 1);
  assert.match(
    stdout,
    /^message-broker\/checks\/routing: Violation found.*Invariant 'processedOnceInOrder' is violated/s,
  );
  assert.match(stdout, /to view: .* studio message-broker\/checks\/routing /);
});
