import assert from 'node:assert/strict';
import { test } from 'node:test';
import { violatedWith } from '../assumptions.suite.ts';
import { showsItself } from '../entry.suite.ts';
import { machines } from './index.ts';

showsItself('berkeley', {
  states: 'many',
  mistake: { violates: 'aBrokenOneMovesNobody', steps: 6 },
  breaksUnder: null,
});

test('a leader with a faulty clock does not move the others', async () => {
  assert.equal(await violatedWith('berkeley', { nodes: machines({ a: 9_000, b: 0, c: 100 }), budgets: {} }), null);
});

test('rejects a single clock', () => {
  assert.throws(() => machines({ a: 0 }), { name: 'RangeError', message: /clocks/ });
});
