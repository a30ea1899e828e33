import { join } from 'node:path';
import { MAIN } from '../e2e/cluster.ts';
import { testMemberModules } from '../e2e/member-modules.ts';
import { ROOT } from '../e2e/program.ts';

testMemberModules(() => ({ program: MAIN, library: join(ROOT, 'src/exports/coterie.ts') }));
