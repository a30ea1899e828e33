import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from './paths.ts';
import { skipUnless } from './tools.ts';

const { engines } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
const OLDEST_VERSION = `${engines.node.replace('>=', '')}.0`;
const OLDEST_NODE = join(ROOT, '.tmp/oldest-node/node_modules/node/bin/node');
const skipOldest = skipUnless(existsSync(OLDEST_NODE), `needs Node ${OLDEST_VERSION}: .ci/run --install-only`);

/** The oldest supported version of Node, and the one that runs the tests. */
export const NODES: readonly { name: string; node: string; skip: string | false }[] = [
  { name: `Node ${OLDEST_VERSION}`, node: OLDEST_NODE, skip: skipOldest },
  { name: `Node ${process.versions.node}`, node: process.execPath, skip: false },
];
