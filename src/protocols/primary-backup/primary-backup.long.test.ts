import { holdsInAllStates } from '../entry.suite.ts';

holdsInAllStates('primary-backup', 214_305);
