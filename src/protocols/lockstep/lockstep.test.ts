import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checked, showsItself } from '../entry.suite.ts';
import { table } from './index.ts';

showsItself('lockstep', {
  states: 'many',
  mistake: { violates: 'nobodyNotices', steps: 10 },
  breaksUnder: null,
});

test('without the test-and-set, both machines go live', async () => {
  const [violation] = (await checked('lockstep/split-brain')).violations;
  assert.equal(violation.property, 'noSplitBrain');
});

test('the number of rolls must be a non-negative integer', () => {
  assert.throws(() => table(-1), RangeError);
});
