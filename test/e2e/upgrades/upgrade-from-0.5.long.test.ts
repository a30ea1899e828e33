import { RELEASE_0_5 } from './released-data.ts';
import { testRollingUpgrades } from './rolling-upgrade.ts';

testRollingUpgrades(RELEASE_0_5);
