/**
 * Loads the parts of this package that cannot be bundled into an application: the scripts of its worker threads, and
 * the native module lmdb. Both are located at run time in ways that bundlers do not follow, so an application that uses
 * only the client can be bundled without extra configuration.
 */

import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { brandErrors } from '../../kernel/error-brand.ts';

/** The script of each worker thread, as a path under `src/` or `dist/` without the extension. */
const THREADS = {
  member: 'store/embedded/member/member.thread',
  disk: 'runtimes/host/disk-thread/disk.thread',
  lmdbWriter: 'runtimes/host/lmdb/writer.thread',
  lmdbCheck: 'runtimes/host/lmdb/check.thread',
  bcrypt: 'store/server/services/auth/bcrypt.thread',
  destination: 'store/backup/destinations/destination.thread',
  children: 'lab/external/child/children.thread',
} as const;
export type ThreadScript = keyof typeof THREADS;
const OWN_PATH = /^(.*)runtimes[/\\]host[/\\]installation(\.[jt]s)$/;

export class BundledError extends Error {
  override readonly name = 'BundledError';
  readonly code = 'bundled';

  static {
    brandErrors(BundledError);
  }

  constructor() {
    super(
      "a store with a data directory needs coterie's own files at run time, but the package was bundled or copied in part. " +
        'Deploy all of it in node_modules, with its dependencies, and leave it out of the bundle: --external:coterie (esbuild), ' +
        "externals: { coterie: 'commonjs coterie' } (webpack), serverExternalPackages: ['coterie'] (Next.js). " +
        "connect() and open(':memory:') work in a bundle",
    );
  }
}

/**
 * Returns the path of a thread's file, or null if it is not on disk. In a bundle `import.meta.url` is undefined, names the
 * bundle, or names this file as it was at build time.
 */
function findThread(thread: ThreadScript): string | null {
  const url: string | undefined = import.meta.url;
  const [, root, extension] = (url?.startsWith('file:') ? OWN_PATH.exec(fileURLToPath(url)) : null) ?? [];
  if (root === undefined) return null;
  const file = join(/* turbopackIgnore: true */ root, `${THREADS[thread]}${extension}`);
  return existsSync(/* turbopackIgnore: true */ file) ? file : null;
}

/** @throws BundledError */
export function threadFile(thread: ThreadScript): string {
  const file = findThread(thread);
  if (file === null) throw new BundledError();
  return file;
}

/**
 * Checks that our files and lmdb are on disk, and returns a `require` that finds lmdb.
 * @throws BundledError
 */
export function requireInstallation(): NodeJS.Require {
  const load = process.getBuiltinModule('node:module').createRequire(threadFile('lmdbWriter'));
  try {
    load.resolve('lmdb');
  } catch (error) {
    if (Reflect.get(Object(error), 'code') !== 'MODULE_NOT_FOUND') throw error;
    throw new BundledError(); // a file tracer, such as that of Next.js, can copy our files without this dependency
  }
  return load;
}

/** @throws BundledError */
export function loadLmdb(): typeof import('lmdb') {
  return requireInstallation()('lmdb');
}

/**
 * Returns whether both the JavaScript of lmdb and its loaded native module `addon` are known to have this version. They
 * come from two packages, either of which a project can override. lmdb's export `version` is that of the C library.
 */
export function isLmdbVersion(version: string, addon: unknown): boolean {
  const load = requireInstallation();
  const binary = Object.keys(load.cache).find((file) => file.endsWith('.node') && load.cache[file]?.exports === addon);
  if (binary === undefined) return false;
  return [load.resolve('lmdb'), binary].every((file) => {
    const found = packageOf(file);
    return /^(lmdb$|@lmdb\/lmdb-)/.test(String(found?.name)) && found?.version === version;
  });
}

/** Returns the nearest package.json above a path, or null if there is none that can be read. */
function packageOf(path: string): { readonly name?: unknown; readonly version?: unknown } | null {
  const parent = dirname(path);
  if (parent === path) return null;
  const file = join(/* turbopackIgnore: true */ parent, 'package.json');
  if (!existsSync(/* turbopackIgnore: true */ file)) return packageOf(parent);
  try {
    return JSON.parse(readFileSync(/* turbopackIgnore: true */ file, 'utf8'));
  } catch {
    return null;
  }
}

/**
 * Imports a CommonJS package. In an ES module that esbuild has bundled, such a package can load Node's built-in modules
 * only through a global `require`, so one is defined while it loads.
 */
export async function importCommonJs<Exports extends object>(load: () => Promise<Exports>): Promise<Exports> {
  const needsRequire = !('require' in globalThis) && findThread('lmdbWriter') === null;
  if (needsRequire) Reflect.set(globalThis, 'require', process.getBuiltinModule);
  try {
    const loaded: Exports & { readonly default?: Exports } = await load();
    return loaded.default ?? loaded;
  } finally {
    if (needsRequire) Reflect.deleteProperty(globalThis, 'require');
  }
}
