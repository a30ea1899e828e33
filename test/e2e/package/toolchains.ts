/** The pairs of Node and npm with which users install the package or work in a checkout. `.ci/run` installs them. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../../support/paths.ts';
import { skipUnless } from '../../support/tools.ts';

export interface Toolchain {
  readonly name: string;
  /** The major version of npm, or null if any will do. */
  readonly npmMajor: number | null;
  /** The directories to put first on the PATH. */
  readonly path: readonly string[];
  readonly skip: string | false;
}

const binOf = (name: string): string => join(ROOT, '.tmp', name, 'node_modules/.bin');

function toolchain(nodeName: string, nodeDirectory: string, npmMajor: number): Toolchain {
  const name = `${nodeName} with npm ${npmMajor}`;
  // npm comes first, because Node's directory may hold the npm that is bundled with it.
  const path = [binOf(`npm-${npmMajor}`), nodeDirectory];
  return { name, npmMajor, path, skip: skipUnless(path.every(existsSync), `needs ${name}: .ci/run --install-only`) };
}

/** npm 12 refuses git URLs and blocks install scripts, and Node 22 cannot run a checkout's sources. */
export const STRICTEST: Toolchain = toolchain('Node 22', binOf('node-22'), 12);
export const MACHINE: Toolchain = { name: "the machine's Node and npm", npmMajor: null, path: [], skip: false };
/** Installs the package for the tests of the package itself, which also run without npm 12. */
export const USUAL: Toolchain = STRICTEST.skip ? MACHINE : STRICTEST;

export const TOOLCHAINS: readonly Toolchain[] = [
  STRICTEST,
  toolchain('Node 24', dirname(process.execPath), 12),
  toolchain('Node 22', binOf('node-22'), 10),
  MACHINE,
];
