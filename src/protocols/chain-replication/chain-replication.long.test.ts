import { holdsInAllStates } from '../entry.suite.ts';

holdsInAllStates('chain-replication', 44_599);
