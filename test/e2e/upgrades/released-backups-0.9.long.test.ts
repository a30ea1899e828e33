import { testClosedTime, testContinuation, testRestores } from './released-backups.ts';
import { RELEASE_0_9 } from './released-data.ts';

for (const kind of ['embedded', 'sharded'] as const) {
  testRestores(RELEASE_0_9, kind);
  testContinuation(RELEASE_0_9, kind);
}
testClosedTime(RELEASE_0_9);
