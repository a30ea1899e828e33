import { testClosedTime, testContinuation, testRestores } from './released-backups.ts';
import { RELEASE_0_8 } from './released-data.ts';

for (const kind of ['embedded', 'sharded'] as const) {
  testRestores(RELEASE_0_8, kind);
  testContinuation(RELEASE_0_8, kind);
}
testClosedTime(RELEASE_0_8);
