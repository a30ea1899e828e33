import { COURSE } from './course.ts';
import { holdsInAllSeeds } from './entry.suite.ts';

for (const name of COURSE.flatMap(({ protocols }) => protocols)) holdsInAllSeeds(name);
