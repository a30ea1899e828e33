import { FORMAT_0_3 } from '../../src/runtimes/host/directory/format.ts';
import { testShortRollingUpgrade } from './rolling-upgrade.ts';

testShortRollingUpgrade({ version: '0.3', commit: '39c9ff22', format: FORMAT_0_3 });
