import { holdsInAllStates } from '../entry.suite.ts';

holdsInAllStates('blockchain', 58_101);
