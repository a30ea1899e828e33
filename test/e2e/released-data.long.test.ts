import { RELEASE_0_2, testFixture, testShardedStore, WRITERS } from './released-data.ts';

for (const writer of WRITERS) testFixture(writer, 'three-members', 3);
testShardedStore(RELEASE_0_2);
