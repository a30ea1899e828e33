import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ONE_CRASH, violatedWith } from '../assumptions.suite.ts';
import { showsItself } from '../entry.suite.ts';
import { peers } from '../entry.ts';
import { Bank } from './chandy-lamport.ts';
import { BALANCE } from './spec.ts';

showsItself('chandy-lamport', {
  states: 'many',
  mistake: { violates: 'nothingIsLost', steps: 8 },
  breaksUnder: null,
});

test('a crash loses money from the snapshot', async () => {
  const nodes = peers(['a', 'b'], (others) => new Bank(others, { balance: BALANCE, payments: 1, begins: true }));
  assert.equal(await violatedWith('chandy-lamport', { nodes }), null);
  assert.equal(await violatedWith('chandy-lamport', { ...ONE_CRASH, nodes }), 'nothingIsLost');
});

test('rejects a bank without peers', () => {
  assert.throws(() => new Bank([], { balance: BALANCE, payments: 1, begins: true }), {
    name: 'RangeError',
    message: /other banks/,
  });
});
