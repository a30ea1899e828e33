/**
 * Compiles each file once per process, into a function that holds no state. Every program calls the same function, so
 * V8's optimized code is reused and memory does not grow with the number of runs.
 */
import { readFileSync, statSync } from 'node:fs';
import Module from 'node:module';
import { basename, dirname, extname, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { compileFunction } from 'node:vm';
import { withoutWarnings } from '../node-internals/binding.ts';
import { isModuleSyntax } from '../node-internals/loader.ts';
import { outsidePrograms } from '../program.ts';
import { coverageUrl } from './coverage.ts';
import { codedError } from './errors.ts';
import {
  DYNAMIC_IMPORT,
  type EditedText,
  IMPORT_META,
  IMPORTS,
  type ModuleInterface,
  PUBLISH,
  rewriteCommonJs,
  rewriteModule,
} from './rewrite.ts';
import { scanCommonJs } from './syntax.ts';

export type Getter = () => unknown;
export type DynamicImport = (specifier: unknown, options?: unknown) => Promise<object>;

export interface CompiledCommonJs {
  readonly format: 'commonjs';
  instantiate(global: object, alias: object, load: DynamicImport): (...variables: unknown[]) => unknown;
  scan(): ReturnType<typeof scanCommonJs>;
}

export interface CompiledModule {
  readonly format: 'module';
  readonly shape: ModuleInterface;
  instantiate(
    global: object,
    alias: object,
    load: DynamicImport,
    meta: object,
    imports: readonly Getter[],
    publish: (getters: readonly Getter[]) => void,
  ): () => Generator | AsyncGenerator;
}

export type Compiled = CompiledCommonJs | CompiledModule | { readonly format: 'json'; readonly text: string };

const SCOPE = ['globalThis', 'global', DYNAMIC_IMPORT];
const COMMONJS_VARIABLES = ['exports', 'require', 'module', '__filename', '__dirname'];

const cache = new Map<string, { readonly version: string; readonly compiled: Compiled }>();

/** Returns a file's code, which is compiled again only if the file has changed. */
export function compileFile(path: string): Compiled {
  return outsidePrograms(() => {
    const { mtimeMs, ctimeMs, size, ino } = statSync(path);
    const version = `${mtimeMs} ${ctimeMs} ${size} ${ino}`;
    const cached = cache.get(path);
    if (cached?.version === version) return cached.compiled;
    const compiled = compileText(readFileSync(path, 'utf8').replace(/^\uFEFF/, ''), path);
    cache.set(path, { version, compiled });
    return compiled;
  });
}

function compileText(text: string, path: string): Compiled {
  const extension = extname(path);
  if (extension === '.json') return { format: 'json', text };
  const source = /^\.[cm]?ts$/.test(extension) ? stripTypes(text, path) : text;
  const url = pathToFileURL(path).href;
  const type = declaredType(path);
  if (type === 'module') return compileModule(source, url);
  try {
    return compileCommonJs(source, path);
  } catch (error) {
    if (type === 'commonjs' || !(error instanceof SyntaxError)) throw error;
    try {
      return compileModule(source, url);
    } catch (moduleError) {
      throw isModuleSyntax(error) ? moduleError : error;
    }
  }
}

/** Returns the format that the extension or the nearest package.json sets. Without one, the syntax decides. */
function declaredType(path: string): unknown {
  if (/\.m[jt]s$/.test(path)) return 'module';
  if (/\.c[jt]s$/.test(path)) return 'commonjs';
  if (!['.js', '.ts', ''].includes(extname(path))) return undefined;
  for (let folder = dirname(path); basename(folder) !== 'node_modules'; folder = dirname(folder)) {
    const manifest = join(folder, 'package.json');
    if (statSync(manifest, { throwIfNoEntry: false })?.isFile()) {
      const compiled = compileFile(manifest);
      return compiled.format === 'json' ? parseJson(compiled.text, manifest)?.type : undefined;
    }
    if (folder === dirname(folder)) break;
  }
  return undefined;
}

export function parseJson(text: string, path: string): { readonly type?: unknown } | null {
  try {
    return JSON.parse(text);
  } catch (error) {
    if (error instanceof Error) error.message = `${path}: ${error.message}`;
    throw error;
  }
}

function stripTypes(source: string, path: string): string {
  if (/[/\\]node_modules[/\\]/.test(path)) {
    const message = `Stripping types is currently unsupported for files under node_modules, for "${path}"`;
    throw codedError('ERR_UNSUPPORTED_NODE_MODULES_TYPE_STRIPPING', message);
  }
  // Suppress the experimental warning, since Node itself strips types from the files that it loads without one.
  return withoutWarnings(() => {
    const stripped = Module.stripTypeScriptTypes(source, { sourceUrl: pathToFileURL(path).href });
    // Remove the sourceURL comment, which would make V8 ignore `lineOffset`. Only syntax errors need the URL.
    return stripped.replace(/\n{0,2}\/\/# sourceURL=.*$/, '');
  });
}

function withoutHashbang(source: string): string {
  return source.replace(/^#!/, '//');
}

function compileWrapped(header: string, text: EditedText, parameters: string[], filename: string): unknown {
  const url = coverageUrl(filename, (offset) => text.originalOffset(offset - header.length));
  if (url === null) return compileFunction(`${header}\n${text}\n}`, parameters, { filename, lineOffset: -1 });
  return compileFunction(`${header}${text}\n}\n//# sourceURL=${url}`, parameters, { filename });
}

export function compileCommonJs(text: string, filename: string): CompiledCommonJs {
  const source = withoutHashbang(text);
  const header = `return function (${COMMONJS_VARIABLES.join()}) {`;
  let scanned: ReturnType<typeof scanCommonJs> | undefined;
  return {
    format: 'commonjs',
    instantiate: compileWrapped(header, rewriteCommonJs(source), SCOPE, filename) as CompiledCommonJs['instantiate'],
    scan: () => (scanned ??= outsidePrograms(() => scanCommonJs(source))),
  };
}

export function compileModule(source: string, url: string): CompiledModule {
  try {
    const { header, text, shape } = rewriteModule(withoutHashbang(source));
    const parameters = [...SCOPE, IMPORT_META, IMPORTS, PUBLISH];
    const instantiate = compileWrapped(header, text, parameters, url);
    return { format: 'module', shape, instantiate: instantiate as CompiledModule['instantiate'] };
  } catch (error) {
    if (!(error instanceof SyntaxError && 'loc' in error)) throw error;
    const { line, column } = error.loc as { line: number; column: number };
    const located = new SyntaxError(error.message.replace(/ \(\d+:\d+\)$/, ''));
    located.stack = `${located}\n    at ${url}:${line}:${column + 1}`;
    throw located;
  }
}
