import { IS_WIDE, seedCount } from '../seeds.ts';
import { describeEvents } from './events.suite.ts';
import { EVENTS } from './events.ts';

// Each event happens alone, and in the hunt then twice in a row.
for (let seed = 1; seed <= seedCount(1, 5); seed += 1)
  describeEvents(seed, Object.keys(EVENTS), IS_WIDE ? [1, 2] : [1]);
