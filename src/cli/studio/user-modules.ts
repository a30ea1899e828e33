/**
 * Serves a user's protocol module and its relative imports under `own/`, and nothing else. A requested URL is only
 * compared with the URLs in that import graph, and is never turned into a file path.
 */
import { readFileSync, realpathSync } from 'node:fs';
import { isAbsolute, posix, relative, sep } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { errorMessage } from '../../kernel/realms.ts';
import { withoutText } from '../../lab/source-text.ts';
import type { ServedSource } from '../../studio/source/file.ts';
import { withoutTypes } from '../modules/import-module.ts';

const SCRIPT = /\.m?[jt]s$/;
/** Matches the quoted specifier of an import or re-export, in code whose comments and strings are blanked out. */
const SPECIFIER =
  /(?<=(?<![\w$.])(?:from\s*|import\s*))(['"]) *\1|(?<=(?<![\w$.])import\s*\(\s*)(['"`]) *\2(?=\s*[,)])/g;
/**
 * Replaces `..` in the URL path of a module outside the working directory, because a browser would normalize `..` away.
 */
const PARENT = '_parent';

interface ParsedModule {
  /** The file's text when it was parsed. */
  readonly source: string;
  /** The JavaScript for a browser. */
  readonly code: string;
  readonly imports: readonly RelativeImport[];
}

/** A relative import. `start` and `end` are the offsets of its specifier in the code, including the quotes. */
interface RelativeImport {
  readonly specifier: string;
  readonly start: number;
  readonly end: number;
}

export class UserModules {
  /** URL path of the protocol's module, such as `own/lock.js`. */
  readonly address: string;
  readonly #entry: string;
  readonly #root = realpathSync.native('.');
  readonly #parsed = new Map<string, ParsedModule>();
  /** The URL path of each file, keyed by its real path on disk. A file keeps its URL path while the server runs. */
  readonly #addresses = new Map<string, string>();

  constructor(file: string) {
    this.#entry = realpathSync.native(file);
    this.address = this.#addressOf(this.#entry);
  }

  /** Returns the JavaScript to serve at a decoded URL path, or null if the user's protocol does not import that file. */
  code(address: string): string | null {
    const found = this.#find(address);
    return found && this.#linked(found.file, found.parsed);
  }

  /** Like `code`, but returns the file as the user wrote it. */
  source(address: string): ServedSource | null {
    const found = this.#find(address);
    if (found === null) return null;
    const { file, parsed } = found;
    const imported = parsed.imports.flatMap(({ specifier }) => resolveImport(specifier, file) ?? []);
    const name = relative(this.#root, file).replaceAll(sep, '/');
    return {
      name,
      text: parsed.source,
      script: parsed.code,
      imports: imported.map((each) => encodePath(this.#addressOf(each))),
    };
  }

  /**
   * Finds the module at a URL path. The import graph is walked for each request, so edits take effect without a
   * restart.
   */
  #find(address: string): { readonly file: string; readonly parsed: ParsedModule } | null {
    const files = new Set([this.#entry]);
    for (const file of files) {
      const parsed = this.#parse(file);
      if (parsed === null) continue;
      if (this.#addressOf(file) === address) return { file, parsed };
      for (const { specifier } of parsed.imports) {
        const imported = resolveImport(specifier, file);
        if (imported !== null) files.add(imported);
      }
    }
    return null;
  }

  /** Returns the module's code with each relative import rewritten to the URL of the file that Node would load. */
  #linked(file: string, { code, imports }: ParsedModule): string {
    let linked = code;
    for (const { specifier, start, end } of imports.toReversed()) {
      const imported = resolveImport(specifier, file);
      if (imported === null) continue;
      const path = posix.relative(posix.dirname(this.#addressOf(file)), this.#addressOf(imported));
      const encoded = encodePath(path);
      linked = `${linked.slice(0, start)}'${path.startsWith('../') ? '' : './'}${encoded}'${linked.slice(end)}`;
    }
    return linked;
  }

  #addressOf(file: string): string {
    const known = this.#addresses.get(file);
    if (known !== undefined) return known;
    const path = relative(this.#root, file);
    const parts = (isAbsolute(path) ? `..${sep}${path}` : path).split(sep); // on Windows, `relative` returns an absolute path for another drive
    let address = `own/${parts.map((part) => (part === '..' ? PARENT : part)).join('/')}`.replace(/ts$/, 'js');
    const taken = new Set(this.#addresses.values());
    while (taken.has(address)) address += '.js'; // lock.ts and lock.js would otherwise share a URL
    this.#addresses.set(file, address);
    return address;
  }

  /** Parses a module, with caching. Returns null unless the file is a readable script. */
  #parse(file: string): ParsedModule | null {
    const source = SCRIPT.test(file) ? unlessFailing(() => readFileSync(file, 'utf8')) : null;
    if (source === null) return null;
    const known = this.#parsed.get(file);
    if (known?.source === source) return known;
    const code = file.endsWith('ts') ? toJavaScript(source, relative(this.#root, file)) : source;
    const parsed = { source, code, imports: relativeImportsOf(code) };
    this.#parsed.set(file, parsed);
    return parsed;
  }
}

function encodePath(path: string): string {
  return path.split('/').map(encodeURIComponent).join('/').replaceAll("'", '%27');
}

/**
 * Strips the types from a module. A module with a syntax error becomes code that throws the error, so that the page
 * shows it.
 */
function toJavaScript(source: string, name: string): string {
  try {
    return withoutTypes(source);
  } catch (error) {
    return `throw new SyntaxError(${JSON.stringify(`${name}: ${errorMessage(error)}`)});\n`;
  }
}

function relativeImportsOf(code: string): RelativeImport[] {
  return [...withoutText(code).matchAll(SPECIFIER)].flatMap(({ 0: quoted, index: start }) => {
    const end = start + quoted.length;
    const specifier = code.slice(start + 1, end - 1);
    return /^\.\.?\//.test(specifier) ? [{ specifier, start, end }] : [];
  });
}

/** Resolves a specifier as Node does, through symbolic links. Returns null if there is no such file. */
function resolveImport(specifier: string, importer: string): string | null {
  return unlessFailing(() => realpathSync.native(fileURLToPath(new URL(specifier, pathToFileURL(importer)))));
}

function unlessFailing(read: () => string): string | null {
  try {
    return read();
  } catch {
    return null;
  }
}
