/**
 * URL paths on the studio's site of the modules that a protocol imports by package name. Shared links contain these
 * paths.
 */

/** The address of each entry point in `src/exports/` that runs in a browser. */
export const PUBLIC_MODULES: Readonly<Record<string, string>> = {
  'coterie/kernel': 'src/kernel/index.js',
  'coterie/protocols': 'src/protocols/index.js',
  'coterie/sim': 'src/runtimes/sim/index.js',
  'coterie/check': 'src/lab/check.js',
};
const CATALOGUE_ENTRY = /^coterie\/(protocols\/[a-z-]+)$/;

/** Returns the address of a module such as `coterie/kernel`, or null if the site does not have it. */
export function addressOf(name: string): string | null {
  if (CATALOGUE_ENTRY.test(name)) return name.replace(CATALOGUE_ENTRY, 'src/$1/index.js');
  return Object.hasOwn(PUBLIC_MODULES, name) ? (PUBLIC_MODULES[name] ?? null) : null;
}

/** Like `addressOf`, but returns the module's path in the sources, with the extension `.js`. */
export function modulePathOf(name: string): string | null {
  return Object.hasOwn(PUBLIC_MODULES, name) ? `${name.replace('coterie', 'src/exports')}.js` : addressOf(name);
}
