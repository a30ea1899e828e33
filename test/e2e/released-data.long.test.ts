import {
  RELEASE_0_2,
  RELEASE_0_3,
  testFixture,
  testMergedAndRecoveredStores,
  testShardedStore,
  WRITERS,
} from './released-data.ts';

for (const writer of WRITERS) testFixture(writer, 'three-members', 3);
testShardedStore(RELEASE_0_2);
testShardedStore(RELEASE_0_3);
testMergedAndRecoveredStores(RELEASE_0_3);
