import { holdsInAllStates } from '../entry.suite.ts';

holdsInAllStates('berkeley', 22_068);
