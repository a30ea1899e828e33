import { seedCount } from '../seeds.ts';
import { describeEvents } from './events.suite.ts';
import { EVENTS } from './events.ts';

// Each event happens alone, and then twice in a row.
for (let seed = 1; seed <= seedCount(1, 5); seed += 1) describeEvents(seed, Object.keys(EVENTS), [1, 2]);
