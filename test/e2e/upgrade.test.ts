import { FORMAT_0_4 } from '../../src/runtimes/host/directory/format.ts';
import { testShortRollingUpgrade } from './rolling-upgrade.ts';

testShortRollingUpgrade({ version: '0.4', commit: '136f8113', format: FORMAT_0_4 });
