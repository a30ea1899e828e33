import assert from 'node:assert/strict';
import { test } from 'node:test';
import { filteredRows } from '../views/step-rows.ts';
import { pingingRun, SYNCED_AT } from './run.fixture.ts';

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
