import { join } from 'node:path';

/** The root of this checkout. */
export const ROOT: string = join(import.meta.dirname, '../..');
/** The source file of the `coterie` command. */
export const MAIN: string = join(ROOT, 'src/cli/main.ts');
