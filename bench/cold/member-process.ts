/** The `coterie` command of the sources in the first argument. It also logs the end of each sweep. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { observeSweeps } from './sweeps.ts';

const [tree] = process.argv.splice(2, 1);
assert(tree !== undefined, 'the first argument must be a directory of sources');
await observeSweeps(tree, (revision) => console.error(JSON.stringify({ time: new Date(), event: 'swept', revision })));
await import(pathToFileURL(join(tree, 'src/cli/main.ts')).href);
