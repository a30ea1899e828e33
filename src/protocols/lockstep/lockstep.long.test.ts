import { holdsInAllStates } from '../entry.suite.ts';

holdsInAllStates('lockstep', 40_925);
