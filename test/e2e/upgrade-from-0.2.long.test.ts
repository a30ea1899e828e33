import { FORMAT_0_2 } from '../../src/runtimes/host/directory/format.ts';
import { IS_WIDE } from '../seeds.ts';
import { testRollingUpgrades } from './rolling-upgrade.ts';

testRollingUpgrades({ version: '0.2', commit: 'bb9b3f3', format: FORMAT_0_2 }, { isLong: IS_WIDE });
