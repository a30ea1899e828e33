import { join } from 'node:path';
import { testMemberModules } from '../e2e/member-modules.ts';
import { IS_WIDE } from '../seeds.ts';
import { MAIN, ROOT } from '../support/paths.ts';

// Outside the hunt, package.long.test.ts checks this only for the built package.
if (IS_WIDE) testMemberModules(() => ({ program: MAIN, library: join(ROOT, 'src/exports/coterie.ts') }));
