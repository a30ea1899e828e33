import assert from 'node:assert/strict';
import { test } from 'node:test';
import { importModule } from '../../cli/modules/import-module.ts';
import { searchWhole } from '../lessons/lesson.ts';
import { startRun } from '../open.ts';
import { withEachFault } from '../runs/system.ts';
import { searchFrom } from './search.ts';
import { describeNothingFound, nothingFound } from './verdict.ts';

const lock = await importModule('examples/lock/lock.ts');
const naive = await importModule('examples/lock/naive.ts');

function search(budgets) {
  const searching = searchFrom(startRun('naive', naive), budgets);
  let next = searching.next();
  while (!next.done) next = searching.next();
  return next.value;
}

test('a search without faults says so, and one with more faults finds what a fault breaks', () => {
  assert.match(
    describeNothingFound(search(undefined)),
    /No faults were tried: .* Bounds: 3 nodes.* --faults crashes=1/,
  );
  assert.equal(search(withEachFault({})).property, 'mutualExclusion');
});

test('a search says first which faults it has not tried, and states its restrictions', () => {
  const found = searchWhole({ ...lock, check: { budgets: { timers: 1, crashes: 1 }, crashing: [] } });
  assert.match(
    describeNothingFound({ ...found, restrictions: 'One node is idle.' }),
    /^Asked for, but not tried: crashes\..* Restricted at this size: One node is idle\. No faults were tried/,
  );
});

test('a search that is complete within its timer budget states the budget and its faults', () => {
  const found = searchWhole({ ...lock, check: { budgets: { timers: 1, crashes: 1 } } });
  const text = describeNothingFound(found);
  assert.match(
    text,
    /^No violation in any of [\d,]+ states\. Faults tried, per run: up to 1 crash\..* at most 1 timer/,
  );
  const stopped = nothingFound({ scope: found.scope, states: 400_000, cuts: [{ by: 'states', states: 7 }] });
  assert.match(describeNothingFound(stopped), /^No violation in the first 400,000 states\. The search stopped/);
});
