import { holdsInAllStates } from '../entry.suite.ts';

holdsInAllStates('timestamp-multicast', 39_849);
