import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DrainRate } from './drain-rate.ts';

function drainMsAfter(chosenAtMs: readonly number[], hasBacklog = true): number {
  const rate = new DrainRate();
  for (const atMs of chosenAtMs) rate.onChosen(1e6, hasBacklog, atMs);
  return rate.drainMs(10e6);
}

test('the rate is measured only during a backlog', () => {
  assert.deepEqual([drainMsAfter([0, 300, 600]), drainMsAfter([0, 300, 600], false)], [3_000, 0]);
});

test('a single stall does not lower the measured rate', () => {
  assert.equal(drainMsAfter([0, 2_000, 2_010]), 100);
});
