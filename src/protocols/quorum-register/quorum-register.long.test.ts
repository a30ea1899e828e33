import { holdsInAllStates } from '../entry.suite.ts';

holdsInAllStates('quorum-register', 125_561);
