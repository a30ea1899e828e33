/** The files of one simulation. Its programs share them, and a change on disk reaches only later simulations. */
import { existsSync } from 'node:fs';
import { isAbsolute } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type Requirer, resolveRequire } from '../node-internals/loader.ts';
import { outsidePrograms } from '../program.ts';
import { type Compiled, compileFile } from './compile.ts';
import { resolveImport } from './resolve.ts';

/**
 * Cache of resolved modules, by importer and specifier. All simulations share it, because resolving costs more than
 * running a compiled module.
 */
const resolutions = new Map<string, Map<string, string>>();

export class ModuleFiles {
  readonly #compiled = new Map<string, Compiled>();
  /** Resolved paths and URLs that this simulation has confirmed to exist. */
  readonly #found = new Set<string>();

  compile(path: string): Compiled {
    const compiled = this.#compiled.get(path) ?? compileFile(path);
    this.#compiled.set(path, compiled);
    return compiled;
  }

  /** Whether a value is a function from one of the files. */
  defines(value: unknown): boolean {
    if (typeof value !== 'function') return false;
    const source = Function.prototype.toString.call(value);
    if (source.endsWith('{ [native code] }')) return false; // any proxy or bound function
    return this.#compiled.values().some((file) => file.format !== 'json' && String(file.instantiate).includes(source));
  }

  resolveRequire(request: string, parent: Requirer): string {
    return this.#resolve(request, `${parent.filename}`, () => resolveRequire(request, parent));
  }

  resolveImport(specifier: string, parentUrl: string): string {
    // Do not cache a URL with a query, which is often unique in order to bypass the module cache.
    if (specifier.includes('?') || parentUrl.includes('?')) return resolveImport(specifier, parentUrl);
    return this.#resolve(specifier, parentUrl, () => resolveImport(specifier, parentUrl));
  }

  #resolve(specifier: string, parent: string, resolve: () => string): string {
    const known = resolutions.get(parent) ?? new Map<string, string>();
    const cached = known.get(specifier);
    if (cached !== undefined && this.#exists(cached)) return cached;
    const resolved = resolve();
    resolutions.set(parent, known.set(specifier, resolved));
    return resolved;
  }

  #exists(resolved: string): boolean {
    if (this.#found.has(resolved)) return true;
    const path = resolved.startsWith('file:') ? fileURLToPath(resolved) : resolved;
    if (isAbsolute(path) && !outsidePrograms(() => existsSync(path))) return false;
    this.#found.add(resolved);
    return true;
  }
}
