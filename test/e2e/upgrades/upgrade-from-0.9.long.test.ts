import { RELEASE_0_9 } from './released-data.ts';
import { testRollingUpgrades } from './rolling-upgrade.ts';

testRollingUpgrades(RELEASE_0_9);
