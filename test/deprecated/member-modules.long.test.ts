import { join } from 'node:path';
import { testMemberModules } from '../e2e/member-modules.ts';
import { MAIN, ROOT } from '../support/paths.ts';

testMemberModules(() => ({ program: MAIN, library: join(ROOT, 'src/exports/coterie.ts') }));
