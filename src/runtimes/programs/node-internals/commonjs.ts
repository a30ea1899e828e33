/**
 * A program's own `node:module`: its `require`, its cache, and the undocumented functions that packages wrap in order to
 * observe or redirect `require`.
 */
import NodeModule from 'node:module';
import { dirname, extname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { type CompiledCommonJs, compileCommonJs, parseJson } from '../modules/compile.ts';
import { codedError } from '../modules/errors.ts';
import { isolatePatches } from '../modules/patches.ts';
import type { Registry } from '../modules/registry.ts';
import { isShared } from '../modules/resolve.ts';
import { outsidePrograms } from '../program.ts';
import { lookupPaths, resolveRequire } from './loader.ts';

const { createRequire } = NodeModule;
const realRequire = createRequire(import.meta.url);

/** Loads a built-in module or one of Coterie's, once for the whole process. */
export function requireShared(id: string): Record<string, unknown> {
  return outsidePrograms(() => realRequire(id));
}

export interface CommonJsModule {
  id: string;
  path: string;
  exports: unknown;
  filename: string | null;
  loaded: boolean;
  readonly children: CommonJsModule[];
  paths: string[];
  readonly parent: CommonJsModule | null | undefined;
  require(request: string): unknown;
  load(filename: string): void;
}

export interface CommonJsLoader {
  new (id?: string, parent?: CommonJsModule | null): CommonJsModule;
  _load(request: string, parent?: CommonJsModule | null, isMain?: boolean): unknown;
  createRequire(filename: string | URL): (request: string) => unknown;
}

/** Loads a file through any wrapper that the program has installed. */
export function loadCommonJs(loader: CommonJsLoader, ...args: Parameters<CommonJsLoader['_load']>): unknown {
  return loader._load(...args);
}

function checkRequest(name: string, request: unknown): void {
  if (typeof request === 'string') return;
  const message = `The "${name}" argument must be of type string. Received ${typeof request}`;
  throw codedError('ERR_INVALID_ARG_TYPE', message, TypeError);
}

export function createCommonJsLoader(registry: Registry): CommonJsLoader {
  let main: CommonJsModule | undefined;

  class Module implements CommonJsModule {
    static Module = Module;
    static _cache: Record<string, CommonJsModule> = Object.create(null);
    static _extensions: Record<string, (module: CommonJsModule, filename: string) => void> = Object.assign(
      Object.create(null),
      { '.js': loadFile, '.json': loadFile, '.node': refuseAddon },
    );

    id: string;
    path: string;
    exports: unknown = {};
    filename: string | null = null;
    loaded = false;
    readonly children: CommonJsModule[] = [];
    paths: string[] = [];
    readonly #parent: CommonJsModule | null | undefined;

    constructor(id = '', parent?: CommonJsModule | null) {
      this.id = id;
      this.path = dirname(id);
      this.#parent = parent;
      parent?.children?.push(this);
    }

    get parent(): CommonJsModule | null | undefined {
      return this.#parent;
    }

    require(request: string): unknown {
      checkRequest('id', request);
      if (request !== '') return Module._load(request, this, false);
      throw codedError('ERR_INVALID_ARG_VALUE', "The argument 'id' must be a non-empty string. Received ''", TypeError);
    }

    load(filename: string): void {
      this.filename = filename;
      this.paths = lookupPaths(dirname(filename));
      (Module._extensions[extname(filename)] ?? Module._extensions['.js'])?.(this, filename);
      this.loaded = true;
    }

    _compile(source: string, filename: string): unknown {
      return execute(
        this,
        filename,
        outsidePrograms(() => compileCommonJs(source, filename)),
      );
    }

    static _resolveFilename(
      request: string,
      parent?: CommonJsModule | null,
      isMain = false,
      options?: unknown,
    ): string {
      if (options === undefined && parent?.filename) return registry.files.resolveRequire(request, parent);
      return resolveRequire(request, parent ?? null, isMain, options);
    }

    static _load(request: string, parent?: CommonJsModule | null, isMain = false): unknown {
      if (request.startsWith('node:')) return registry.builtIn(request);
      const filename = Module._resolveFilename(request, parent, isMain);
      const cached = Module._cache[filename];
      if (cached !== undefined) {
        if (parent?.children?.includes(cached) === false) parent.children.push(cached);
        return cached.exports;
      }
      if (NodeModule.isBuiltin(filename)) return registry.builtIn(filename);
      if (isShared(filename) && !isMain) return requireShared(filename);
      const module = new Module(filename, parent);
      if (isMain) {
        main = Object.assign(module, { id: '.' });
        Reflect.set(registry.builtIn('process'), 'mainModule', main);
      }
      Module._cache[filename] = module;
      try {
        isolatePatches(registry.program);
        module.load(filename);
      } finally {
        // Clean up in `finally` and not in `catch`, so that an uncaught error still shows where it was thrown.
        if (!module.loaded) {
          delete Module._cache[filename];
          if (parent?.children?.includes(module)) parent.children.splice(parent.children.indexOf(module), 1);
        }
      }
      return module.exports;
    }

    static createRequire(location: string | URL): (request: string) => unknown {
      outsidePrograms(() => createRequire(location)); // throws Node's error for a bad argument
      const path = typeof location === 'string' && !location.startsWith('file:') ? location : fileURLToPath(location);
      const filename = /[/\\]$/.test(path) ? join(path, 'noop.js') : path;
      return requireOf(Object.assign(new Module(filename), { filename, paths: lookupPaths(dirname(filename)) }));
    }

    static syncBuiltinESMExports(): void {
      registry.syncBuiltIns();
    }

    static register(): never {
      return registry.program.refuse('module.register', 'start the program from files that Node runs without hooks');
    }

    static registerHooks(): never {
      return registry.program.refuse(
        'module.registerHooks',
        'start the program from files that Node runs without hooks',
      );
    }
  }

  function requireOf(module: CommonJsModule): (request: string) => unknown {
    const require = (request: string): unknown => module.require(request);
    const resolve = (request: string, options?: unknown): string => {
      checkRequest('request', request);
      return Module._resolveFilename(request, module, false, options);
    };
    resolve.paths = (request: string) => createRequire(module.filename ?? import.meta.url).resolve.paths(request);
    return Object.assign(require, { resolve, main, extensions: Module._extensions, cache: Module._cache });
  }

  function execute(module: CommonJsModule, filename: string, { instantiate }: CompiledCommonJs): unknown {
    const body = instantiate(registry.global, registry.global, registry.dynamicImport(filename));
    return body.call(module.exports, module.exports, requireOf(module), module, filename, dirname(filename));
  }

  function loadFile(module: CommonJsModule, filename: string): void {
    const compiled = registry.files.compile(filename);
    if (compiled.format === 'commonjs') execute(module, filename, compiled);
    else if (compiled.format === 'json') module.exports = parseJson(compiled.text, filename);
    else {
      // Remove the cache entry meanwhile, because in a cycle an ES module has no partial exports to return.
      delete Module._cache[filename];
      module.exports = registry.requireModule(filename);
      Module._cache[filename] = module;
    }
  }

  for (const key of Object.keys(NodeModule)) {
    const enumerable = { enumerable: true, writable: true, configurable: true };
    Object.defineProperty(Module, key, { ...enumerable, value: Reflect.get(key in Module ? Module : NodeModule, key) });
  }
  return Module;
}

/** Throws as `node --no-addons` does, so that a package whose addon is optional falls back to JavaScript. */
function refuseAddon(_module: CommonJsModule, filename: string): never {
  const error = codedError('ERR_DLOPEN_DISABLED', `the native addon ${filename} cannot be simulated`);
  throw Object.assign(error, { path: filename });
}
