import { FORMAT_0_6 } from '../../src/runtimes/host/directory/format.ts';
import { testShortRollingUpgrade } from './rolling-upgrade.ts';

testShortRollingUpgrade({ version: '0.6', commit: '5aeba2db', format: FORMAT_0_6 });
