import { testClosedTime, testContinuation, testRestores, testTakingTurns } from './released-backups.ts';
import { RELEASE_0_10 } from './released-data.ts';

testRestores(RELEASE_0_10, 'embedded');
testContinuation(RELEASE_0_10, 'embedded', { isRolledBack: true });
testTakingTurns(RELEASE_0_10);
testClosedTime(RELEASE_0_10);
