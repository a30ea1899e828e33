import { testClosedTime, testContinuation, testRestores, testTakingTurns } from './released-backups.ts';
import { RELEASE_0_9 } from './released-data.ts';

testRestores(RELEASE_0_9, 'embedded');
testContinuation(RELEASE_0_9, 'embedded', { isRolledBack: true });
testTakingTurns(RELEASE_0_9);
testClosedTime(RELEASE_0_9);
