/** The versions of npm with which users install the package or work in a checkout. `.ci/run` installs them. */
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

/** PATH entries for npm 12. npm comes first, because Node's directory may contain its own bundled npm. */
const NPM_12_PATH = [join(ROOT, '.tmp/npm-12/node_modules/.bin'), dirname(process.execPath)];

/** The strictest toolchain: npm 12 refuses git URLs and blocks install scripts. */
export const STRICTEST: Toolchain = {
  name: 'npm 12',
  npmMajor: 12,
  path: NPM_12_PATH,
  skip: skipUnless(NPM_12_PATH.every(existsSync), 'needs npm 12: .ci/run --install-only'),
};
export const MACHINE: Toolchain = { name: "the machine's Node and npm", npmMajor: null, path: [], skip: false };
/**
 * The toolchain that installs the package for its own tests. It falls back to the machine's npm if npm 12 is missing.
 */
export const USUAL: Toolchain = STRICTEST.skip ? MACHINE : STRICTEST;

export const TOOLCHAINS: readonly Toolchain[] = [STRICTEST, MACHINE];
