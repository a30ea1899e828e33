import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ONE_CRASH, violatedWith } from '../assumptions.suite.ts';
import { showsItself } from '../entry.suite.ts';
import { machines } from './index.ts';

showsItself('termination-detection', {
  states: 120,
  mistake: { violates: 'nobodyWorks', steps: 8 },
  breaksUnder: null,
});

test('a crash of the holder loses the token', async () => {
  assert.equal(
    await violatedWith('termination-detection', {
      ...ONE_CRASH,
      crashing: ['c'],
      invariants: {},
      quiescent: undefined,
    }),
    'isDetected',
  );
});

test('holds for a single machine', async () => {
  assert.equal(await violatedWith('termination-detection', { nodes: machines({ a: null }) }), null);
});

test('rejects an empty ring and an unknown helper', () => {
  assert.throws(() => machines({}), { name: 'RangeError', message: /machines/ });
  assert.throws(() => machines({ a: 'z' }), { name: 'RangeError', message: /got 'z'/ });
});
