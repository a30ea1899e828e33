/** What programs need from Node's own module loader beyond its documented functions. */
import Module from 'node:module';
import { outsidePrograms } from '../program.ts';

/** What the CommonJS resolver reads from the requiring module. */
export interface Requirer {
  readonly id: string;
  readonly filename: string | null;
  readonly paths: readonly string[];
}

/** The undocumented functions of `node:module`, which tools have long relied on. */
interface ModuleInternals {
  _resolveFilename(request: string, parent: Requirer | null, isMain?: boolean, options?: unknown): string;
  _nodeModulePaths(folder: string): string[];
}

const internals = Module as typeof Module & ModuleInternals;

export function lookupPaths(folder: string): string[] {
  return internals._nodeModulePaths(folder);
}

export function resolveRequire(request: string, parent: Requirer | null, isMain?: boolean, options?: unknown): string {
  return outsidePrograms(() => internals._resolveFilename(request, parent, isMain, options));
}

/** Returns the URL that an import has resolved to, if the error says only that no file is there. */
export function missingUrlOf(error: unknown): string | null {
  return error instanceof Error && 'url' in error && error.url ? `${error.url}` : null;
}

/** Whether V8 has rejected syntax that only an ES module may have. */
export function isModuleSyntax({ message }: SyntaxError): boolean {
  return /import statement outside|token 'export'|'import\.meta' outside/.test(message);
}
