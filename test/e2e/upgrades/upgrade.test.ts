import { RELEASE_0_10 } from './released-data.ts';
import { testShortRollingUpgrade } from './rolling-upgrade.ts';

testShortRollingUpgrade(RELEASE_0_10);
