/** Finds modules with Node's own resolvers, so that export maps, conditions and symbolic links work as they do in Node. */
import Module from 'node:module';
import { join, sep } from 'node:path';
import { fileURLToPath } from 'node:url';
import { outsidePrograms } from '../program.ts';

/** Coterie's `src/` or `dist/`. */
const OWN_FOLDER = join(fileURLToPath(import.meta.url), '../../../..') + sep;

/** Whether a file is one of Coterie's modules, which programs share with the test. */
export function isShared(path: string): boolean {
  return path.startsWith(OWN_FOLDER) && !path.includes('fixture', OWN_FOLDER.length);
}

/**
 * Resolves an import specifier to a URL. `import.meta.resolve` accepts a parent only with a flag, so a temporary
 * resolve hook supplies the parent.
 */
export function resolveImport(specifier: string, parentURL: string): string {
  return outsidePrograms(() => {
    let outcome: { url: string } | { error: unknown } = { error: new Error(`cannot resolve "${specifier}"`) };
    const hooks = Module.registerHooks({
      resolve(url, context, nextResolve) {
        try {
          outcome = nextResolve(specifier, { ...context, parentURL });
        } catch (error) {
          outcome = { error };
        }
        return { url, shortCircuit: true };
      },
    });
    try {
      import.meta.resolve(import.meta.url);
    } finally {
      hooks.deregister();
    }
    return unwrap(outcome);
  });
}

function unwrap(outcome: { url: string } | { error: unknown }): string {
  if ('error' in outcome) throw outcome.error;
  return outcome.url;
}
