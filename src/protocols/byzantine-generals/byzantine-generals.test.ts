import assert from 'node:assert/strict';
import { test } from 'node:test';
import { address, step } from '../../exports/kernel.ts';
import { showsItself } from '../entry.suite.ts';
import { Lieutenant } from './byzantine-generals.ts';
import { army } from './index.ts';

showsItself('byzantine-generals', {
  states: 'many',
  mistake: { violates: 'aLoyalCommanderIsObeyed', steps: 4 },
  breaksUnder: { fault: 'drops', violates: 'aLoyalCommanderIsObeyed' },
});

test('a lieutenant relays only the first of two orders from the commander', () => {
  const [commander, self] = [address('commander'), address('a')];
  const lieutenant = new Lieutenant({ commander, lieutenants: [self, address('b'), address('c')], traitorsMax: 1 });
  const relayed = ['attack', 'retreat'].map((order) => {
    const message = { type: 'order', order, path: [] };
    return step(lieutenant, { type: 'message', from: commander, message }, { self, now: 0, choose: () => 0 }).length;
  });
  assert.deepEqual(relayed, [2, 0]);
});

test('a lieutenant ignores a malformed order', () => {
  const [commander, self] = [address('commander'), address('a')];
  const lieutenant = new Lieutenant({ commander, lieutenants: [self, address('b'), address('c')], traitorsMax: 1 });
  for (const fields of [{ order: 'attack' }, { path: [] }, { order: 'wait', path: [] }]) {
    const event = { type: 'message', from: commander, message: { type: 'order', ...fields } } as const;
    assert.deepEqual(step(lieutenant, event, { self, now: 0, choose: () => 0 }), []);
  }
});

test('m traitors need 3m lieutenants', () => {
  assert.throws(() => army(['a', 'b'], 1), { name: 'RangeError', message: 'OM(1) needs 3 or more lieutenants: got 2' });
  assert.throws(() => army([]), RangeError);
});
