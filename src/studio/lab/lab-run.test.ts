import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatTrace, parseTrace } from '../../kernel/traces/trace.ts';
import { filteredRows } from '../views/step-rows.ts';
import { LabRun } from './lab-run.ts';
import { pingingRun, SYNCED_AT } from './run.fixture.ts';
import { withSavedBranches } from './saved-branches.ts';

test("the state panel and the filter name a solution's fields as its code does", () => {
  const run = pingingRun();
  assert.deepEqual(run.moment(2).nodes[0]?.processes[0]?.state, { seen: 0, synced: false, view: { number: 0 } });
  const found = (filter) => filteredRows(run, filter).map(({ at }) => at);
  assert.deepEqual(found('views .synced'), [2, SYNCED_AT]);
  assert.deepEqual(found('.view.number'), [2, SYNCED_AT]);
  assert.deepEqual(found('.number'), [SYNCED_AT]);
  assert.deepEqual(found('.Sync'), [SYNCED_AT]);
  assert.deepEqual(found('.term'), []);
  assert.deepEqual(found('s1 .synced'), []);
});

test('saved branches open without a solution, and their steps are checked like those of a trace', async () => {
  const { recorded, explanation } = pingingRun();
  const open = (branches) =>
    new LabRun(parseTrace(formatTrace(withSavedBranches(recorded.trace, branches))), explanation, null);
  const [tick, ping] = recorded.trace.steps.slice(4);
  const first = { parent: 0, from: 4, edits: [{ at: 4, name: 'a' }], steps: [tick, ping], failure: null };
  const failure = { ...explanation.failure, step: 6, shownStep: 6 };
  const second = { parent: 1, from: 5, edits: [...first.edits, { at: 5, name: 'b' }], steps: [tick], failure };
  const run = open([first, second]);
  assert.deepEqual(run.wholeTrace().header.options.branches, [first, second]);
  await run.follow(second.edits);
  assert.equal(run.branch, run.branches[2]);
  assert.throws(() => open([{ ...first, steps: [{ ...tick, updates: [[[], 1]] }] }]), /"updates" must be a list/);
});
