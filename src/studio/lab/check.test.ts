import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkSolution } from './check.ts';
import { pingingRun } from './run.fixture.ts';

/** Returns the verdict of a check from the start, with a solution in which the search finds nothing. */
async function verdict(property, warning: string | null = null): Promise<string> {
  const search = async () => ({ states: 5, steps: null });
  const run = pingingRun(property, {
    version: '',
    files: [],
    roles: new Map(),
    warning,
    search,
    execute: () => assert.fail('nothing is executed'),
  });
  const check = checkSolution(run, run.nextEvents(run.recorded, 4), run.system.budgets);
  for (;;) {
    const { done, value } = await check.next();
    if (done) return value.type === 'nothing' ? value.description : assert.fail('it found a violation');
  }
}

test('a search that cannot reach the recorded failure says why, and does not deny the failure', async () => {
  assert.match(
    await verdict('linearizability'),
    /^'linearizability' still fails at step 604 .* 300 timers \(budget: 3\)/,
  );
  assert.match(await verdict('progress'), /^'progress' still fails .* does not look for this kind/);
  assert.match(await verdict('linearizability', 'changed'), /does not show that the recorded failure is fixed/);
});
