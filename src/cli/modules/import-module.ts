import { existsSync, readFileSync, statSync } from 'node:fs';
import { registerHooks, stripTypeScriptTypes } from 'node:module';
import { parse, resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { variantOf } from '../../protocols/entry.ts';
import { loadSized, SizeError } from '../../studio/load-sized.ts';
import { UsageError } from '../command.ts';
import { displayPath } from '../output/thrown.ts';
import { entryFile } from './catalogue.ts';

const PACKAGE = new URL('../../../', import.meta.url);
const SHIPPED = /^(?:\.\/)?(?:examples|questions|scenarios)\//;

/**
 * Resolves a catalogue name, a path in the working directory, or the path of an example that ships with the package.
 */
export function locate(file: string): string {
  return entryFile(file) ?? locateFile(file);
}

/** Like `locate`, for a data file, so catalogue names are not resolved. */
export function locateFile(file: string): string {
  if (existsSync(file) || !SHIPPED.test(file)) return file;
  const shipped = fileURLToPath(new URL(file, PACKAGE));
  return existsSync(shipped) ? shipped : file;
}

/** Imports a user's module or one that ships with the package. */
export async function importModule<Exports = Readonly<Record<string, unknown>>>(file: string): Promise<Exports> {
  register();
  try {
    return (await loadSized(file, importFile)) as Exports;
  } catch (error) {
    throw error instanceof SizeError ? new UsageError(error.message, { cause: error }) : error;
  }
}

async function importFile(file: string): Promise<Readonly<Record<string, unknown>>> {
  const path = locate(file);
  if (!existsSync(path)) throw new UsageError(`cannot load ${file}: no such file${hintFor(file)}`);
  if (statSync(path).isDirectory())
    throw new UsageError(`cannot load ${file}: it is a directory, and not a module (.ts, .js)${hintFor(file)}`);
  try {
    return variantOf(await import(pathToFileURL(resolve(path)).href), file);
  } catch (error) {
    throw new UsageError(`cannot load ${file}: ${describeError(error)}`, { cause: error });
  }
}

/** Returns the existing module files named `stem` plus a JavaScript or TypeScript extension. */
export function modulesNamed(stem: string): string[] {
  return ['.ts', '.js', '.mts', '.mjs'].map((extension) => stem + extension).filter((file) => existsSync(locate(file)));
}

/** Suggests the extension that a path lacks, or `paxos` for a path such as `paxos.ts` or `protocols/paxos`. */
function hintFor(file: string): string {
  const [module] = modulesNamed(file);
  if (module !== undefined) return `; did you mean ${module}?`;
  const { name } = parse(file);
  return entryFile(name) === null ? '' : `; for the protocol of the catalogue, write ${name}`;
}

/**
 * Returns the error's message, with the file and line for a syntax error. The error may be in a file that the module
 * imports, so the location is taken from the first line of the stack trace.
 */
function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const [place = ''] = (error.stack ?? '').split('\n');
  return place.startsWith('file:') ? `${displayPath(fileURLToPath(place))}: ${error.message}` : error.message;
}

let isRegistered = false;

/**
 * Installs module hooks for user code:
 * - `coterie` resolves to this program's copy, wherever the user's module is. A second copy would not share the
 *   kernel's
 *   record of which handler is running, and would reject that handler's calls.
 * - TypeScript files load as ES modules regardless of package.json, and also under `node_modules`, where Node refuses
 *   to strip types.
 */
function register(): void {
  if (isRegistered) return;
  isRegistered = true;
  registerHooks({
    resolve(specifier, context, nextResolve) {
      if (!/^coterie(?:\/|$)/.test(specifier)) return nextResolve(specifier, context);
      const conditions = import.meta.url.endsWith('.ts') ? ['coterie-source'] : [];
      return nextResolve(specifier, {
        ...context,
        parentURL: import.meta.url,
        conditions: [...context.conditions, ...conditions],
      });
    },
    load(url, context, nextLoad) {
      if (!/\.m?ts$/.test(url)) return nextLoad(url, context);
      if (!url.includes('/node_modules/')) return nextLoad(url, { ...context, format: 'module-typescript' });
      const source = withoutTypes(readFileSync(fileURLToPath(url), 'utf8'));
      return { format: 'module', source, shortCircuit: true };
    },
  });
}

/** Strips TypeScript types, suppressing Node's warning that the feature is experimental. */
export function withoutTypes(source: string): string {
  const { emitWarning } = process;
  process.emitWarning = () => {};
  try {
    return stripTypeScriptTypes(source);
  } finally {
    process.emitWarning = emitWarning;
  }
}
