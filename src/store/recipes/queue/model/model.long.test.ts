import { test } from 'node:test';
import { sample } from '../../../../../test/support/seeds.ts';
import { assertHolds } from './model.fixture.ts';
import type { Scenario } from './system.fixture.ts';

const FAULTS = { workers: 2, concurrency: 1, timeouts: 1, expiries: 1 };
const SCENARIOS: Record<string, Scenario> = {
  'two timeouts and a crash': { ...FAULTS, clients: [['add a']], timeouts: 2 },
  'an id that is added again': { ...FAULTS, clients: [['add a', 'cancel a', 'add a']], concurrency: 2 },
  'a hint and a priority': { ...FAULTS, clients: [['add a', 'add b', 'add u']], hints: 'readFirst', expiries: 0 },
  'a watch and a priority': { ...FAULTS, clients: [['add a u']], watches: true },
  'a watch and a group': { ...FAULTS, clients: [['add a', 'add b']], groupLimit: 2, watches: true, expiries: 0 },
  'a group': { ...FAULTS, clients: [['add a', 'add b']], groupLimit: 1 },
  'a group with a cancellation': { ...FAULTS, clients: [['add a', 'add b', 'cancel a']], groupLimit: 1, expiries: 0 },
  'a group with two slots': { ...FAULTS, clients: [['add a', 'add b', 'add c']], groupLimit: 2, expiries: 0 },
};
const USUAL = [
  'two timeouts and a crash',
  'a hint and a priority',
  'a group with a cancellation',
  'an id that is added again',
];

for (const [name, scenario] of sample(Object.entries(SCENARIOS), ([each]) => USUAL.includes(each))) {
  test(`the queue's protocol holds with two workers, for ${name}`, (t) =>
    t.diagnostic(`${assertHolds(scenario)} states`));
}
