import assert from 'node:assert/strict';
import { test } from 'node:test';
import { importModule } from '../../cli/modules/import-module.ts';
import { finish } from '../../lab/scenarios/trial.ts';
import { tracedSeed } from '../analysis/simulate.ts';
import { trialOf } from '../loader.ts';
import { editedRun, openTrace } from '../open.ts';
import { parseEdits } from '../run-link.ts';
import { reproductionIn } from './reproduction.ts';

const TAKES = 'deliver:philosopher1.1,deliver:philosopher2.1,deliver:philosopher3.1';
const WAITS = 'deliver:fork1.1,deliver:fork2.1,deliver:fork3.1,deliver:philosopher1.2,deliver:philosopher2.2';

const CASES = [
  ['dining-philosophers', `${TAKES},${WAITS}`, 'noViolation'],
  ['dining-philosophers', `${TAKES},${WAITS},deliver:philosopher3.2`, 'bug'],
  ['dining-philosophers', `cut:fork1,heal,${TAKES},${WAITS},deliver:philosopher3.2`, 'bug'],
  ['dining-philosophers', `${TAKES},${WAITS},lose:philosopher3.2`, 'otherViolation'],
  ['dining-philosophers', TAKES.replaceAll('deliver', 'lose'), 'otherViolation'],
  ['mailbox', 'twice:ann.1,deliver:bob.1', 'bug'],
  ['mailbox', 'twice:ann.1,deliver:ann.1', 'otherViolation'],
  ['compare-and-set', 'lose:ann.1,lose:bob.1', 'otherViolation'],
];

test('a simulated run shows the bug, and a violation in a branch of it is not judged', async () => {
  const loader = { module: importModule, text: async () => assert.fail('no file is needed') };
  const run = await openTrace(finish(tracedSeed(await trialOf('mailbox/mistake', loader), 1)), loader);
  assert.equal(reproductionIn(run), 'bug');
  run.runRandomly(2);
  assert.equal(reproductionIn(run), 'bug');
  run.goTo(run.branch.violations[0].at - 1);
  assert.equal(reproductionIn(run), 'noViolation');
  run.take(run.choices().find(({ type, node }) => type === 'twice' && node === 'box'));
  assert.equal(reproductionIn(run), 'undecided');
});

for (const [name, edits, expected] of CASES) {
  test(`${name} after ${edits} shows ${expected}`, async () => {
    const subject = `${name}/mistake`;
    assert.equal(reproductionIn(editedRun(subject, await importModule(subject), parseEdits(edits))), expected);
  });
}
