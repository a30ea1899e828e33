import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Simulation } from '../../exports/sim.ts';
import { showsItself } from '../entry.suite.ts';
import { Adder } from './compare-and-set.ts';
import { adders } from './index.ts';

showsItself('compare-and-set', {
  states: 18_562,
  mistake: { violates: 'noUpdateIsLost', steps: 8 },
  breaksUnder: null,
});

test('an adder that crashes for good, at any step, does not block another', () => {
  for (let steps = 3; steps <= 20; steps += 1) {
    const simulation = new Simulation({ seed: 1, nodes: new Map(Object.entries(adders(['ann', 'bob'], 3))) });
    simulation.run({ steps });
    simulation.crash('ann');
    simulation.run({ untilMs: 10_000 });
    assert.deepEqual(
      simulation.all(Adder).map(([at, { added }]) => [at, added]),
      [['bob', 3]],
    );
  }
});

test('rejects invalid sizes', () => {
  assert.throws(() => adders([], 1), { name: 'RangeError', message: /adders/ });
  assert.throws(() => adders(['cell'], 1), { name: 'RangeError', message: /used twice/ });
  assert.throws(() => adders(['ann'], -1), { name: 'RangeError', message: /additions/ });
});
