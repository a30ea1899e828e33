import { Random } from '../../../src/kernel/random.ts';
import { IS_WIDE, seedCount } from '../../support/seeds.ts';
import { TOPOLOGIES } from '../deployment.ts';
import { testScenario } from './events.suite.ts';
import { EVENTS, INSTANCES_MAX } from './events.ts';

const NAMES = Object.keys(EVENTS);
/**
 * Instance counts. Most are small, which is cheap to simulate. The list's length is prime, so that each event is paired
 * with each size.
 */
const SIZES = [1, 2, 3, 1, 5, 2, 10, 1, 2, 3, 2, 5, 1, 3, 2, 4, INSTANCES_MAX];

for (let seed = 1; seed <= seedCount(2 * NAMES.length, 300); seed += 1) {
  const event = NAMES[seed % NAMES.length];
  const topology = TOPOLOGIES[Math.floor((seed - 1) / NAMES.length) % 2];
  // Unless SEEDS=wide, each event runs in only one topology, alternating between them.
  if (!IS_WIDE && topology !== TOPOLOGIES[NAMES.indexOf(event) % 2]) continue;
  const instances = SIZES[(seed + 10) % SIZES.length];
  if (event === 'ten times the workers')
    testScenario({ seed, topology, instances: Math.min(instances, 5), event, times: 1 });
  else testScenario({ seed, topology, instances, event, times: 1 + new Random(seed).integer(2) });
}
