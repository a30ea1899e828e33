import { join } from 'node:path';
import { testMemberModules } from '../e2e/package/member-modules.ts';
import { MAIN, ROOT } from '../support/paths.ts';

// package.long.test.ts checks the same for the built package.
testMemberModules(() => ({ program: MAIN, library: join(ROOT, 'src/exports/coterie.ts') }));
