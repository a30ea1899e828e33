import { holdsInAllStates } from '../entry.suite.ts';

holdsInAllStates('linearizability', 143_737);
