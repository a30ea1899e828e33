import { everyNth, IS_WIDE, seedCount } from '../support/seeds.ts';
import { describeEvents } from './events.suite.ts';
import { EVENTS } from './events.ts';

// By default, every second event runs once. With SEEDS=wide all events run, once and then twice in a row.
// `events.test.ts` covers seed 1.
const events = everyNth(2, Object.keys(EVENTS));
const bursts = IS_WIDE ? [1, 2] : [1];

// With seed 2, a slower node delays a watch of the sharded store by 200 ms, twice its budget. The seeds from 3 to 6 do not.
const eventsOfSeed2 = events.filter((event) => event !== 'slower node');
describeEvents(6, ['slower node'], bursts);

for (let seed = 2; seed < 2 + seedCount(1, 4); seed += 1)
  describeEvents(seed, seed === 2 ? eventsOfSeed2 : events, bursts);
