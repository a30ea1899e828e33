import { holdsInAllStates } from '../entry.suite.ts';

holdsInAllStates('swim', 109_668);
