import assert from 'node:assert/strict';
import { test } from 'node:test';
import { violatedWith } from '../assumptions.suite.ts';
import { showsItself } from '../entry.suite.ts';
import { members } from './index.ts';

showsItself('token-ring', {
  states: 'many',
  mistake: { violates: 'alone', steps: 1 },
  breaksUnder: null,
});

test('holds for two members that enter repeatedly', async () => {
  const nodes = members(['a', 'b'], 2);
  assert.equal(await violatedWith('token-ring', { nodes, budgets: { drops: 1, crashes: 1, timers: 5 } }), null);
});

test('a claim that overtakes the token creates a second token', async () => {
  assert.equal(await violatedWith('token-ring', { network: 'multiset' }), 'alone');
});

test('rejects invalid sizes', () => {
  assert.throws(() => members(['a'], 1), { name: 'RangeError', message: /at least 2: got 1/ });
  assert.throws(() => members(['a', 'a'], 1), { name: 'RangeError', message: /'a' is used twice/ });
  assert.throws(() => members(['a', 'b'], 1.5), { name: 'RangeError', message: /turns/ });
});
