import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testSample } from './grid.ts';
import { measure, measureWithoutWindow } from './measure.ts';

testSample();

test('without flow control, the store serves slow calls that a send window mistakes for an overload', async () => {
  const cell = { workload: 'puts', change: 'syncs', ms: 400, timeoutMs: 1_000, perSecond: 200, protocol: 'native' };
  const [control, store] = [await measureWithoutWindow(cell), await measure(cell)];
  assert(control.percent >= 95, `the control served ${control.percent}%`);
  assert(store.percent < control.percent, `the store served ${store.percent}% too, so choose a slower path`);
});
