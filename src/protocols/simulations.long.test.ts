import { sample } from '../../test/seeds.ts';
import { COURSE } from './course.ts';
import { holdsInAllSeeds } from './entry.suite.ts';

// Outside the hunt, the first entry stands for its unit.
for (const name of COURSE.flatMap(({ protocols }) => sample(protocols, (_, index) => index === 0)))
  holdsInAllSeeds(name);
