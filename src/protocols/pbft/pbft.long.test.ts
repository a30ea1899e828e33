import { holdsInAllStates } from '../entry.suite.ts';

holdsInAllStates('pbft', 58_240);
