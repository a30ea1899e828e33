import { RELEASE_0_2 } from './released-data.ts';
import { testRollingUpgrades } from './rolling-upgrade.ts';

testRollingUpgrades(RELEASE_0_2);
