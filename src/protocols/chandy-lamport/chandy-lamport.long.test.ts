import { holdsInAllStates } from '../entry.suite.ts';

holdsInAllStates('chandy-lamport', 22_613);
