import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withFaultPointNote } from '../../lab/course/fault-points/description.ts';
import { LabRun } from './lab-run.ts';
import { Outline } from './outline.ts';
import { pingingRun, SYNCED_AT } from './run.fixture.ts';

test('ticks and pings are folded although they count, but not the ping that changes something else', () => {
  const outline = new Outline(pingingRun());
  assert.deepEqual(
    outline.rows(new Set()).map((row) => (row.count === 1 ? row.at : outline.describe(row))),
    ['203 steps: tick, ping', SYNCED_AT, '398 repeated steps: tick, ping', 603, 604],
  );
});

test('a row unfolds to one round of its steps, and then to their repetitions', () => {
  const outline = new Outline(pingingRun());
  const once = outline.unfold({ at: 1, count: SYNCED_AT - 1 });
  assert.deepEqual(once, [1, 2, 3, 4, 5, 6]);
  const repeated = outline.rows(new Set(once))[6];
  assert.deepEqual(repeated, { at: 7, count: 197 });
  assert.equal(outline.unfold(repeated).length, 197);
});

test('the arrival at a fault point is shown, although it changes only a counter', () => {
  const { recorded, explanation } = pingingRun();
  const point = { stepsBefore: 50, atMs: 23, arrival: '', event: '', fault: '' };
  const trace = { ...recorded.trace, steps: withFaultPointNote(point, recorded.trace.steps) };
  const rows = new Outline(new LabRun(trace, explanation, null)).rows(new Set());
  assert.deepEqual(rows.slice(1, 3), [
    { at: 50, count: 1 },
    { at: 51, count: 1 },
  ]);
});
