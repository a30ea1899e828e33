import { holdsInAllStates } from '../entry.suite.ts';

holdsInAllStates('token-ring', 23_973);
