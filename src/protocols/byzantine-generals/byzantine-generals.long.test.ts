import { holdsInAllStates } from '../entry.suite.ts';

holdsInAllStates('byzantine-generals', 115_052);
