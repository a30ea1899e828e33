/** A program's instance of a module, as ES modules see it. Names follow ECMA-262, "Cyclic Module Records". */
import type { CompiledModule, DynamicImport, Getter } from './compile.ts';
import type { ImportedName, ModuleInterface, ModuleRequest } from './rewrite.ts';

const AMBIGUOUS: unique symbol = Symbol('ambiguous');
type Resolution = Getter | typeof AMBIGUOUS | null;

export abstract class ModuleRecord {
  readonly url: string;
  /** The imported modules, one per import request, in source order. Complete once the module is linked. */
  dependencies: readonly ModuleRecord[] = [];
  isLinked = false;
  hasTopLevelAwait = false;
  #namespace: Record<string, unknown> | undefined;
  readonly getNamespace = (): Record<string, unknown> => (this.#namespace ??= this.createNamespace());

  constructor(url: string) {
    this.url = url;
  }

  /** Runs the module's own code. Returns a promise if that has a top-level `await`. */
  abstract execute(): unknown;
  abstract exportedNames(visited: Set<ModuleRecord>): Iterable<string>;
  /**
   * Resolves an exported name to its getter.
   *
   * @param visited  the URLs and names being resolved, to stop circular re-exports
   */
  abstract resolveExport(name: string, visited?: Set<string>): Resolution;

  createNamespace(extra: ReadonlyMap<string, Getter> = new Map()): Record<string, unknown> {
    const namespace = Object.create(null, { [Symbol.toStringTag]: { value: 'Module' } });
    for (const name of [...new Set([...this.exportedNames(new Set()), ...extra.keys()])].sort()) {
      const get = extra.get(name) ?? this.resolveExport(name);
      if (typeof get === 'function') Object.defineProperty(namespace, name, { get, enumerable: true });
    }
    return Object.preventExtensions(namespace);
  }
}

/** A built-in, CommonJS, JSON or shared module. */
export class SyntheticRecord extends ModuleRecord {
  readonly execute: () => void;
  readonly isCommonJs: boolean;
  readonly #getters: ReadonlyMap<string, Getter>;

  constructor(url: string, names: Iterable<string>, read: (name: string) => unknown, execute?: () => void) {
    super(url);
    this.#getters = new Map([...names].map((name) => [name, () => read(name)]));
    this.execute = execute ?? (() => {});
    this.isCommonJs = execute !== undefined && !url.endsWith('.json');
    this.isLinked = true;
  }

  exportedNames(): Iterable<string> {
    return this.#getters.keys();
  }

  resolveExport(name: string): Resolution {
    return this.#getters.get(name) ?? null;
  }
}

export interface ModuleScope {
  readonly global: object;
  readonly load: DynamicImport;
  readonly meta: object;
}

/** An ES module. */
export class SourceRecord extends ModuleRecord {
  /** Resolves once `execute` can start the module synchronously: an async generator takes a microtask to pause. */
  readonly paused: unknown;
  readonly #shape: ModuleInterface;
  readonly #generator: Generator | AsyncGenerator;
  #getters: readonly Getter[] = [];
  #imports: readonly Getter[] = [];

  constructor(url: string, { shape, instantiate }: CompiledModule, { global, load, meta }: ModuleScope) {
    super(url);
    this.#shape = shape;
    this.hasTopLevelAwait = shape.hasTopLevelAwait;
    const imports = Array.from({ length: shape.imports.size }, (_, index) => () => this.#imports[index]?.());
    this.#generator = instantiate(global, global, load, meta, imports, (getters) => {
      this.#getters = getters;
    })();
    this.paused = this.#generator.next();
  }

  get requests(): readonly ModuleRequest[] {
    return this.#shape.requests;
  }

  execute(): unknown {
    return this.#generator.next();
  }

  /** Binds the imports. All modules that this one reaches must have their `dependencies`. */
  bindImports(): void {
    for (const imported of this.#shape.reexports.values()) this.#bind(imported);
    this.#imports = [...this.#shape.imports.values()].map((imported) => this.#bind(imported));
  }

  exportedNames(visited: Set<ModuleRecord>): Iterable<string> {
    if (visited.has(this)) return [];
    visited.add(this);
    const { localExports, reexports, starExports } = this.#shape;
    const starred = starExports.flatMap((request) => [...(this.dependencies[request]?.exportedNames(visited) ?? [])]);
    return [...localExports.keys(), ...reexports.keys(), ...starred.filter((name) => name !== 'default')];
  }

  resolveExport(name: string, visited?: Set<string>): Resolution {
    const { localExports, reexports, starExports } = this.#shape;
    const local = localExports.get(name);
    if (local !== undefined) return this.#getters[local] ?? null;
    const reexport = reexports.get(name);
    if (reexport === undefined && (starExports.length === 0 || name === 'default')) return null;
    const key = `${this.url} ${name}`;
    if (visited?.has(key)) return null;
    const path = (visited ?? new Set<string>()).add(key);
    if (reexport !== undefined) return this.#resolveImport(reexport, path);
    let found: Resolution = null;
    for (const request of starExports) {
      const resolution = this.#resolveImport({ request, name }, path);
      if (found !== null && resolution !== null && resolution !== found) return AMBIGUOUS;
      found ??= resolution;
    }
    return found;
  }

  #resolveImport({ request, name }: ImportedName, visited?: Set<string>): Resolution {
    const exporter = this.dependencies[request];
    return (name === null ? exporter?.getNamespace : exporter?.resolveExport(name, visited)) ?? null;
  }

  #bind(imported: ImportedName): Getter {
    const resolution = this.#resolveImport(imported);
    if (typeof resolution === 'function') return resolution;
    const { request, name } = imported;
    const exporter = this.dependencies[request];
    const subject = `The requested module '${this.requests[request]?.specifier}'`;
    let message = `${subject} does not provide an export named '${name}'`;
    if (resolution === AMBIGUOUS) message = `${subject} contains conflicting star exports for name '${name}'`;
    else if (exporter instanceof SyntheticRecord && exporter.isCommonJs) {
      message = `Named export '${name}' not found. ${subject} is a CommonJS module, which may not support all module.exports as named exports.`;
    }
    const error = new SyntaxError(message);
    error.stack = `${error}\n    at ${this.url}`;
    throw error;
  }
}

/** Loads and binds all that a module imports, directly or not. Returns the modules that were not linked before. */
export function link(
  root: ModuleRecord,
  load: (request: ModuleRequest, parentUrl: string) => ModuleRecord,
): SourceRecord[] {
  const reached = new Set([root]);
  const unlinked: SourceRecord[] = [];
  for (const record of reached) {
    if (record.isLinked || !(record instanceof SourceRecord)) continue;
    unlinked.push(record);
    record.dependencies = record.requests.map((request) => load(request, record.url));
    for (const dependency of record.dependencies) reached.add(dependency);
  }
  for (const record of unlinked.toReversed()) record.bindImports();
  for (const record of unlinked) record.isLinked = true;
  return unlinked;
}
