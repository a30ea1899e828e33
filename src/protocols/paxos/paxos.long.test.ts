import { holdsInAllStates } from '../entry.suite.ts';

holdsInAllStates('paxos', 26_542);
