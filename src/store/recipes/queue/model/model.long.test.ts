import { test } from 'node:test';
import { sample } from '../../../../../test/support/seeds.ts';
import { assertHolds } from './model.fixture.ts';
import { LARGE, type Scenario, SCENARIOS as SMALL } from './scenarios.fixture.ts';

const TWO = { workers: [0, 1] };
const CANCELS = { ...TWO, calls: ['add a', 'add b', 'cancel b', 'add c'], head: 'read' } as const;
const SCENARIOS: Record<string, Scenario> = {
  ...Object.fromEntries(Object.entries(SMALL).filter(([name]) => LARGE.includes(name))),
  'two timeouts and a crash': { ...TWO, calls: ['add a'], faults: ['timeout', 'timeout', 'expiry'] },
  'a worker that is silent and closes': { ...TWO, calls: ['add a'], faults: ['silence', 'close', 'timeout'] },
  'two jobs at once': { calls: ['add a b'], workers: [0], concurrency: 2, faults: ['break', 'timeout', 'timeout'] },
  'a shared step': { calls: ['add a b', 'cancel a'], workers: [0, 0, 1], faults: ['timeout', 'break'] },
  'a cached head': { ...TWO, calls: ['add a', 'add b', 'add u'], head: 'cached', faults: ['timeout'] },
  'a group with a crash': { ...TWO, calls: ['add a', 'add b'], groupLimit: 1, faults: ['timeout', 'expiry'] },
  'a group with a pause': { ...TWO, calls: ['add a b', 'pause', 'resume'], groupLimit: 1, faults: ['close'] },
  'a group with a late step': { ...TWO, calls: ['add a', 'add b', 'add c'], groupLimit: 2, faults: ['timeout'] },
  'a group with a cancellation': { ...CANCELS, groupLimit: 1 },
  'a group with two slots': { ...CANCELS, groupLimit: 2 },
  'a worker of 0.10': { ...CANCELS, groupLimit: 1, hasOldWorker: true, faults: ['timeout'] },
  'a worker of 0.10 and two slots': { ...CANCELS, groupLimit: 2, hasOldWorker: true },
};
const USUAL = [...LARGE, 'a worker that is silent and closes', 'two jobs at once', 'a worker of 0.10 and two slots'];

for (const [name, scenario] of sample(Object.entries(SCENARIOS), ([each]) => USUAL.includes(each))) {
  test(`the queue's protocol holds for ${name}`, (t) => t.diagnostic(`${assertHolds(scenario)} states`));
}
