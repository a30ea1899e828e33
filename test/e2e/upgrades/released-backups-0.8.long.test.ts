import { testClosedTime, testContinuation, testRestores, testTakingTurns } from './released-backups.ts';
import { RELEASE_0_8 } from './released-data.ts';

for (const kind of ['embedded', 'sharded'] as const) {
  testRestores(RELEASE_0_8, kind);
  testContinuation(RELEASE_0_8, kind, { isRolledBack: true });
}
testTakingTurns(RELEASE_0_8);
testClosedTime(RELEASE_0_8);
