import { testClosedTime, testContinuation, testRestores } from './released-backups.ts';
import { RELEASE_0_8 } from './released-data.ts';

testRestores(RELEASE_0_8, 'embedded');
testContinuation(RELEASE_0_8, 'embedded');
testClosedTime(RELEASE_0_8);
