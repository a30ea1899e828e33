import { RELEASE_0_6 } from './released-data.ts';
import { testRollingUpgrades } from './rolling-upgrade.ts';

testRollingUpgrades(RELEASE_0_6);
