import { holdsInAllStates } from '../entry.suite.ts';

holdsInAllStates('bakery', 83_693);
