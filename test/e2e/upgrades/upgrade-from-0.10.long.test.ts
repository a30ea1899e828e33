// Guard: every round of CI includes this file.
import { RELEASE_0_10 } from './released-data.ts';
import { testRollingUpgrades } from './rolling-upgrade.ts';

testRollingUpgrades(RELEASE_0_10);
