/** The pairs of Node and npm with which users install the package or work in a checkout. `.ci/run` installs them. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../support/paths.ts';
import { skipUnless } from '../tools.ts';

export interface Toolchain {
  readonly name: string;
  /** The directories to put first on the PATH. */
  readonly path: readonly string[];
  readonly skip: string | false;
}

function toolchain(name: string, ...path: readonly string[]): Toolchain {
  return { name, path, skip: skipUnless(path.every(existsSync), `needs ${name}: .ci/run --install-only`) };
}

const binOf = (name: string): string => join(ROOT, '.tmp', name, 'node_modules/.bin');

/** npm 12 refuses git URLs and blocks install scripts, and Node 22 cannot run a checkout's sources. */
export const STRICTEST: Toolchain = toolchain('Node 22 with npm 12', binOf('node-22'), binOf('npm-12'));
export const MACHINE: Toolchain = toolchain("the machine's Node and npm");

export const TOOLCHAINS: readonly Toolchain[] = [
  STRICTEST,
  toolchain('Node 24 with npm 12', dirname(process.execPath), binOf('npm-12')),
  toolchain('Node 22 with npm 10', binOf('node-22'), binOf('npm-10')),
  MACHINE,
];
