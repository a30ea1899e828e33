import assert from 'node:assert/strict';
import { test } from 'node:test';
import { violatedWith } from '../assumptions.suite.ts';
import { showsItself } from '../entry.suite.ts';
import { customers } from './customers.ts';

showsItself('bakery', {
  states: 'many',
  mistake: { violates: 'alone', steps: 8 },
  breaksUnder: null,
});

test('a lost message blocks a customer forever', async () => {
  assert.equal(await violatedWith('bakery', { budgets: { drops: 1 } }), 'allHadTheirTurns');
});

test('rejects invalid sizes', () => {
  assert.throws(() => customers(['a'], 1), { name: 'RangeError', message: /at least 2: got 1/ });
  assert.throws(() => customers(['a', 'a'], 1), { name: 'RangeError', message: /'a' is used twice/ });
  assert.throws(() => customers(['a', 'b'], 1.5), { name: 'RangeError', message: /turns/ });
});
