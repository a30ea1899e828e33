import {
  RELEASE_0_10,
  testBackup,
  testClientSessions,
  testFixture,
  testMergedAndRecoveredStores,
  testShardedStore,
  WRITERS,
} from './released-data.ts';

for (const writer of WRITERS) testFixture(writer, 'one-member', 1);
testShardedStore(RELEASE_0_10);
testMergedAndRecoveredStores(RELEASE_0_10);
testBackup(RELEASE_0_10);
testClientSessions(RELEASE_0_10);
