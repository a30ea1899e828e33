/** The module instances of one program. Nothing else refers to them, so they are collected with the program. */
import { dirname, extname } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { type CommonJsLoader, createCommonJsLoader, loadCommonJs, requireShared } from '../node-internals/commonjs.ts';
import { lookupPaths, missingUrlOf, resolveRequire } from '../node-internals/loader.ts';
import { continueUnwinding, processOf } from '../process.ts';
import { outsidePrograms, type Program } from '../program.ts';
import { type CompiledModule, compileModule, type DynamicImport, parseJson } from './compile.ts';
import { codedError } from './errors.ts';
import { Evaluator } from './evaluate.ts';
import type { ModuleFiles } from './files.ts';
import { viewOf } from './globals.ts';
import { isolatePatches, watchBuiltIn } from './patches.ts';
import { link, type ModuleRecord, SourceRecord, SyntheticRecord } from './record.ts';
import { isShared } from './resolve.ts';
import { type ModuleRequest, withHelpers } from './rewrite.ts';

/**
 * Built-in modules that programs can also reach as globals or as properties, and that must be the same object either
 * way.
 */
const ALIASED_BUILT_IN = /^(?:console|cluster|path)$|\//;
const IMPORTABLE_EXTENSION = /^(?:\.[cm]?[jt]s|\.json|)$/;
const DATA_URL = /^data:(?:(?:text|application)\/javascript|(application\/json))[^,]*?(;base64)?,(.*)$/s;
/** The names under which a CommonJS module exports its whole `module.exports`. */
const WHOLE_EXPORTS = ['default', 'module.exports'];

export class Registry {
  readonly program: Program;
  readonly files: ModuleFiles;
  /** The program's `globalThis`. */
  readonly global: object;
  readonly commonJs: CommonJsLoader = createCommonJsLoader(this);
  /** The program's module records, by URL. */
  readonly #records = new Map<string, ModuleRecord>();
  readonly #evaluator = new Evaluator();
  /** For each imported built-in module, a function that copies its exports again. */
  readonly #builtInUpdates: (() => void)[] = [];
  #mainUrl: string | null = null;

  constructor(program: Program, files: ModuleFiles) {
    this.program = program;
    this.files = files;
    this.global = viewOf(program, globalThis);
  }

  /** Runs the entry file. As in Node, a CommonJS entry runs at once, and an ES module runs in a microtask. */
  async runMain(entry: string): Promise<void> {
    const path = resolveRequire(entry, null, true);
    this.#mainUrl = pathToFileURL(path).href;
    if (extname(path) === '.node' || this.files.compile(path).format !== 'module')
      loadCommonJs(this.commonJs, path, null, true);
    else await this.#import(this.#recordAt(this.#mainUrl));
  }

  builtIn(id: string): object {
    const name = id.replace(/^node:/, '');
    if (name === 'module') return this.commonJs;
    if (name === 'process') return processOf(this.program);
    const shared = requireShared(id);
    const hasView = typeof shared !== 'function' && !ALIASED_BUILT_IN.test(name);
    watchBuiltIn(this.program, shared, hasView);
    return hasView ? viewOf(this.program, shared) : shared;
  }

  syncBuiltIns(): void {
    for (const update of this.#builtInUpdates) update();
  }

  /** Returns the `import()` of the module at a path or URL. It settles in microtasks, and waits for no I/O. */
  dynamicImport(parent: string): DynamicImport {
    const load: DynamicImport = async (specifier, options) => {
      const request = { specifier: `${specifier}`, attributes: attributesOf(options) };
      const record = this.#load(request, /^(?:file|data):/.test(parent) ? parent : pathToFileURL(parent).href);
      await this.#import(record);
      return record.getNamespace();
    };
    return withHelpers(load, () => continueUnwinding(this.program));
  }

  /** Returns what `require` returns for an ES module. */
  requireModule(path: string): unknown {
    const record = this.#recordAt(pathToFileURL(path).href);
    this.#link(record);
    const graph = new Set([record]);
    for (const member of graph) {
      if (member.hasTopLevelAwait) {
        const message = `require() cannot be used on an ESM graph with top-level await. Use import() instead.\n  Requiring ${path}`;
        throw codedError('ERR_REQUIRE_ASYNC_MODULE', message);
      }
      for (const dependency of member.dependencies) graph.add(dependency);
    }
    if (this.#evaluator.isEvaluating(record)) {
      throw codedError('ERR_REQUIRE_CYCLE_MODULE', `Cannot require() ES Module ${path} in a cycle.`);
    }
    void this.#evaluator.evaluate(record); // synchronous, without a top-level await
    const namespace = record.getNamespace();
    if ('module.exports' in namespace) return namespace['module.exports'];
    if (!('default' in namespace) || '__esModule' in namespace) return namespace;
    return record.createNamespace(new Map([['__esModule', () => true]]));
  }

  async #import(record: ModuleRecord): Promise<void> {
    await Promise.all(this.#link(record).flatMap((linked) => (linked.hasTopLevelAwait ? [linked.paused] : [])));
    if (!this.program.isAlive) await new Promise(() => {});
    isolatePatches(this.program);
    await this.#evaluator.evaluate(record);
  }

  #link(record: ModuleRecord): SourceRecord[] {
    return link(record, (request, parentUrl) => this.#load(request, parentUrl));
  }

  #load({ specifier, attributes }: ModuleRequest, parentUrl: string): ModuleRecord {
    const url = this.files.resolveImport(specifier, parentUrl);
    checkAttributes(url, attributes);
    return this.#recordAt(url);
  }

  #recordAt(url: string): ModuleRecord {
    const record = this.#records.get(url) ?? this.#createRecord(url);
    this.#records.set(url, record);
    return record;
  }

  #createRecord(url: string): ModuleRecord {
    if (url.startsWith('node:')) return this.#builtInRecord(url);
    if (url.startsWith('data:')) return this.#dataRecord(url);
    if (!url.startsWith('file:')) {
      const message = `Only URLs with a scheme in: file, data, and node are supported by the default ESM loader. Received protocol '${new URL(url).protocol}'`;
      throw codedError('ERR_UNSUPPORTED_ESM_URL_SCHEME', message);
    }
    const path = fileURLToPath(url);
    if (!IMPORTABLE_EXTENSION.test(extname(path))) {
      throw codedError(
        'ERR_UNKNOWN_FILE_EXTENSION',
        `Unknown file extension "${extname(path)}" for ${path}`,
        TypeError,
      );
    }
    if (isShared(path) && url !== this.#mainUrl) {
      const shared = requireShared(path);
      const names = Object.keys(shared).filter((name) => name !== '__esModule');
      return new SyntheticRecord(url, names, (name) => shared[name]);
    }
    const compiled = this.files.compile(path);
    if (compiled.format === 'module')
      return this.#sourceRecord(url, compiled, { dirname: dirname(path), filename: path });
    const names = compiled.format === 'json' ? ['default'] : [...this.#scanExports(path, new Set()), ...WHOLE_EXPORTS];
    const values = new Map<string, unknown>();
    const execute = (): void => {
      const exports = loadCommonJs(this.commonJs, path);
      for (const name of names) values.set(name, WHOLE_EXPORTS.includes(name) ? exports : ownValue(exports, name));
    };
    return new SyntheticRecord(url, names, (name) => values.get(name), execute);
  }

  #sourceRecord(url: string, compiled: CompiledModule, location?: object): ModuleRecord {
    const resolve = (specifier: unknown): string => {
      try {
        return this.files.resolveImport(`${specifier}`, url);
      } catch (error) {
        const missing = missingUrlOf(error); // `import.meta.resolve` also succeeds for a file that does not exist
        if (missing !== null) return missing;
        throw error;
      }
    };
    const meta = Object.assign(Object.create(null), location, { main: url === this.#mainUrl, resolve, url });
    return new SourceRecord(url, compiled, { global: this.global, load: this.dynamicImport(url), meta });
  }

  #dataRecord(url: string): ModuleRecord {
    const [, json, base64, data] = DATA_URL.exec(url) ?? [];
    if (data === undefined)
      throw codedError('ERR_UNKNOWN_MODULE_FORMAT', `Unknown module format for URL ${url}`, RangeError);
    const text = Buffer.from(decodeURIComponent(data), base64 === undefined ? 'utf8' : 'base64').toString();
    if (json === undefined)
      return this.#sourceRecord(
        url,
        outsidePrograms(() => compileModule(text, url)),
      );
    const value = parseJson(text, url);
    return new SyntheticRecord(url, ['default'], () => value);
  }

  /**
   * Creates the record of a built-in module. Named imports are copies, as in Node, so a wrapper that a program installs
   * can call the original that it imported.
   */
  #builtInRecord(url: string): ModuleRecord {
    const exports = this.builtIn(url);
    const names = Object.keys(exports);
    const copies = new Map<string, unknown>();
    const update = (): void => {
      for (const name of names) {
        const property = Object.getOwnPropertyDescriptor(exports, name);
        if (property !== undefined && 'value' in property) copies.set(name, property.value);
      }
      copies.set('default', exports);
    };
    update();
    this.#builtInUpdates.push(update);
    return new SyntheticRecord(url, [...names, 'default'], (name) => copies.get(name) ?? Reflect.get(exports, name));
  }

  /** Returns the names that Node detects in a CommonJS module, and in the modules that it re-exports. */
  #scanExports(path: string, visited: Set<string>): string[] {
    if (visited.has(path)) return [];
    visited.add(path);
    const compiled = this.files.compile(path);
    if (compiled.format !== 'commonjs') return [];
    const { exports, reexports } = compiled.scan();
    const parent = { id: path, filename: path, paths: lookupPaths(dirname(path)) };
    const reexported = reexports.flatMap((request) => {
      try {
        const target = this.files.resolveRequire(request, parent);
        return /\.c?[jt]s$/.test(target) ? this.#scanExports(target, visited) : [];
      } catch {
        return []; // if the module really requires the unresolved one, it reports the error itself
      }
    });
    return [...exports, ...reexported];
  }
}

function ownValue(exports: unknown, name: string): unknown {
  try {
    return Object.hasOwn(Object(exports), name) ? Reflect.get(Object(exports), name) : undefined;
  } catch {
    return undefined; // Node ignores a getter that throws
  }
}

function attributesOf(options: unknown): ModuleRequest['attributes'] {
  if (options === undefined) return {};
  if (Object(options) !== options) throw new TypeError('The second argument of import() must be an object');
  return { ...Reflect.get(Object(options), 'with') };
}

function checkAttributes(url: string, attributes: ModuleRequest['attributes']): void {
  for (const [key, value] of Object.entries(attributes)) {
    if (key === 'type' && value === 'json') continue;
    const message = `Import attribute "${key}" with value "${value}" is not supported`;
    throw codedError('ERR_IMPORT_ATTRIBUTE_UNSUPPORTED', message, TypeError);
  }
  const isJson = /^data:application\/json|^file:[^?#]*\.json(?:$|[?#])/.test(url);
  if (isJson === 'type' in attributes) return;
  throw isJson
    ? codedError('ERR_IMPORT_ATTRIBUTE_MISSING', `Module "${url}" needs an import attribute of "type: json"`, TypeError)
    : codedError('ERR_IMPORT_ATTRIBUTE_TYPE_INCOMPATIBLE', `Module "${url}" is not of type "json"`, TypeError);
}
