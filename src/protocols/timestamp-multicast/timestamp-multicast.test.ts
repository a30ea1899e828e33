import assert from 'node:assert/strict';
import { test } from 'node:test';
import { violatedWith } from '../assumptions.suite.ts';
import { showsItself } from '../entry.suite.ts';
import { peers } from '../entry.ts';
import { TimedMember } from './timestamp-multicast.ts';

const group = (...names: string[]) => peers(names, (others) => new TimedMember(others, 1));

showsItself('timestamp-multicast', {
  states: 'many',
  mistake: { violates: 'inOneOrder', steps: 4 },
  breaksUnder: null,
});

test('holds with a single member', async () => {
  assert.equal(await violatedWith('timestamp-multicast', { nodes: group('a') }), null);
});

test('holds under loss, and when members retransmit too early', async () => {
  assert.equal(
    await violatedWith('timestamp-multicast', { nodes: group('a', 'b'), budgets: { crashes: 1, drops: 1 } }),
    null,
  );
  assert.equal(
    await violatedWith('timestamp-multicast', { nodes: group('a', 'b'), timely: false, budgets: { timers: 1 } }),
    null,
  );
});
