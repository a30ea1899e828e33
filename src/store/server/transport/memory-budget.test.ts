import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryBudget } from './memory-budget.ts';

test('partly received messages share a quarter of the budget, but each connection may always receive one', () => {
  const budget = new MemoryBudget<string>(400, () => assert.fail('no connection is closed'));
  const [a, b] = [budget.open('a'), budget.open('b')];
  assert.deepEqual([a.reserveArriving(50), a.reserveArriving(50), a.reserveArriving(1)], [true, true, false]);
  assert.deepEqual([b.reserveArriving(30), b.reserveArriving(30)], [true, false]);
  a.reserveArriving(-100);
  assert.equal(b.reserveArriving(30), true);
});
