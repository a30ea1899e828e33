/**
 * Rewrites an ES module into a generator function, which can be instantiated any number of times.
 *
 * The generator's first step publishes a getter for each export, so functions are hoisted across cycles. Its second step
 * evaluates the module. An imported name holds the exporter's getter, and each use of the name becomes a call, so
 * bindings are live. One line is added at the top. All other lines keep their place.
 */
import type { AnyNode, ExportDefaultDeclaration, Identifier, ImportAttribute, Literal } from 'acorn';
import { boundBy, childrenOf, declaredIn, isFunction, parse } from './syntax.ts';

/** Replacement for the keyword in `import()`. It has the same length, so column numbers are preserved. */
export const DYNAMIC_IMPORT = '$$load';
export const IMPORT_META = '$$meta';
export const IMPORTS = '$$imports';
export const PUBLISH = '$$publish';
const DEFAULT_EXPORT = '$$default';

const COMMENT = String.raw`/\*[^]*?\*/|//.*`;
const EXPORT_DEFAULT = new RegExp(String.raw`export(?:${COMMENT}|\s)*default`, 'y');
const UP_TO_PARAMETERS = new RegExp(`(?:${COMMENT}|[^(])*`, 'y');
/**
 * Matches source that may contain a dynamic import. Skips comment lines, in which JSDoc types often have `import()`.
 */
const MAY_IMPORT = /^(?![ \t]*(?:\* |\/\/)).*\bimport\s*[(/]/m;
const EXIT_CALL = 'process.exit(';

export interface ModuleRequest {
  readonly specifier: string;
  readonly attributes: Readonly<Record<string, unknown>>;
}

export interface ImportedName {
  /** Index into `requests`. */
  readonly request: number;
  /** The imported name, or null for the namespace object. */
  readonly name: string | null;
}

/** What a module imports and exports. */
export interface ModuleInterface {
  readonly requests: ModuleRequest[];
  /** The imports by local name, in the order in which the generator receives their getters. */
  readonly imports: Map<string, ImportedName>;
  /** For each export of the module's own variables, the index of the getter that the generator publishes. */
  readonly localExports: Map<string, number>;
  readonly reexports: Map<string, ImportedName>;
  /** Indexes in `requests` of the `export * from` statements. */
  readonly starExports: number[];
  hasTopLevelAwait: boolean;
}

export class EditedText {
  readonly original: string;
  readonly mayExit: boolean;
  readonly #edits: { start: number; end: number; text: string }[] = [];

  constructor(original: string) {
    this.original = original;
    this.mayExit = original.includes(EXIT_CALL);
  }

  /** Replaces a range of the text, preserving its line breaks, and also its length if the new text is not longer. */
  replace(start: number, end: number, text: string): void {
    const blank = this.original.slice(start, end).replace(/./g, ' ');
    this.#edits.push({ start, end, text: text + blank.replace(/^ +/, (spaces) => spaces.slice(text.length)) });
  }

  endOf(pattern: RegExp, start: number): number {
    pattern.lastIndex = start;
    pattern.test(this.original);
    return pattern.lastIndex;
  }

  /** Returns where an offset of the edited text is in the original. */
  originalOffset(offset: number): number {
    let shift = 0;
    for (const { start, end, text } of this.#edits) {
      if (offset <= start + shift) break;
      if (offset < start + shift + text.length) return start;
      shift += text.length - (end - start);
    }
    return Math.max(0, Math.min(offset - shift, this.original.length));
  }

  toString(): string {
    let result = '';
    let position = 0;
    for (const { start, end, text } of this.#edits.sort((a, b) => a.start - b.start || a.end - b.end)) {
      result += this.original.slice(position, start) + text;
      position = end;
    }
    return result + this.original.slice(position);
  }
}

/** Redirects the `import()` calls of a CommonJS module, and guards its `catch` blocks. */
export function rewriteCommonJs(source: string): EditedText {
  const text = new EditedText(source);
  if (!text.mayExit && !MAY_IMPORT.test(source)) return text;
  const visit = (node: AnyNode): void => {
    redirectImport(text, node);
    guardCatch(text, node);
    for (const child of childrenOf(node)) visit(child);
  };
  try {
    visit(parse(source, 'commonjs'));
  } catch {
    return text; // V8 reports the syntax error
  }
  return text;
}

/**
 * Redirects `import()`, also inside a string literal passed to `eval` or `Function`. Code that is compiled to CommonJS
 * uses that trick to hide the call from its compiler.
 */
function redirectImport(text: EditedText, node: AnyNode): void {
  const redirect = (start: number): void => text.replace(start, start + 'import'.length, DYNAMIC_IMPORT);
  if (node.type === 'ImportExpression') redirect(node.start);
  if (node.type !== 'CallExpression' && node.type !== 'NewExpression') return;
  const { callee } = node;
  if (callee.type !== 'Identifier' || (callee.name !== 'eval' && callee.name !== 'Function')) return;
  const last = node.arguments.at(-1);
  const code = last?.type === 'TemplateLiteral' ? last.quasis[0] : last;
  if (code?.type !== 'Literal' && code?.type !== 'TemplateElement') return;
  const offset = text.original.slice(code.start, code.end).search(/(?<![\w$.])import\(/);
  if (offset === -1) return;
  redirect(code.start + offset);
  if (callee.name === 'Function') text.replace(callee.start, callee.end, `${DYNAMIC_IMPORT}.Function`);
}

/**
 * Makes a `catch` block rethrow after a simulated `process.exit`, which throws. A loop that caught the error would call
 * it again, and block the test forever.
 */
function guardCatch(text: EditedText, node: AnyNode): void {
  if (node.type !== 'CatchClause' || !text.mayExit) return;
  const inside = node.body.start + 1;
  text.replace(inside, inside, `${DYNAMIC_IMPORT}.onCatch();`);
}

/** Attaches the helper functions that rewritten code calls to a module's `import()` function. */
export function withHelpers<Load extends object>(load: Load, onCatch: () => void): Load {
  function construct(...source: string[]): unknown {
    return new Function(DYNAMIC_IMPORT, `return ${new Function(...source)}`)(load);
  }
  return Object.assign(load, { Function: construct, onCatch });
}

/**
 * Rewrites an ES module. `header`, `text` and a closing brace form the body of a function that returns the generator
 * function.
 */
export function rewriteModule(source: string): { header: string; text: EditedText; shape: ModuleInterface } {
  const rewriter = new ModuleRewriter(source);
  return { ...rewriter.rewrite(), shape: rewriter.shape };
}

function nameOf(node: Identifier | Literal): string {
  return node.type === 'Identifier' ? node.name : String(node.value);
}

class ModuleRewriter {
  readonly shape: ModuleInterface = {
    requests: [],
    imports: new Map(),
    localExports: new Map(),
    reexports: new Map(),
    starExports: [],
    hasTopLevelAwait: false,
  };
  readonly #text: EditedText;
  /** The local variable behind each export that is not a re-export. */
  readonly #exported = new Map<string, string>();
  /**
   * Identifiers that are assignment targets. They are not rewritten, so that assigning to an import throws as for any
   * constant.
   */
  readonly #assigned = new Set<AnyNode>();
  /** Identifiers that begin the operand of `new`, where a call needs parentheses. */
  readonly #constructed = new Set<AnyNode>();
  #prologue = '';

  constructor(source: string) {
    this.#text = new EditedText(source);
  }

  rewrite(): { header: string; text: EditedText } {
    const tree = parse(this.#text.original, 'module');
    const kept = tree.body.flatMap((statement) => this.#rewriteStatement(statement) ?? []);
    const { imports, localExports, reexports } = this.shape;
    const importedNames = new Set(imports.keys());
    for (const node of kept) this.#visit(node, tree, importedNames, true);

    const variables = new Map<string, number>();
    for (const [name, variable] of this.#exported) {
      const imported = imports.get(variable);
      if (imported !== undefined) reexports.set(name, imported);
      else {
        const index = variables.get(variable) ?? variables.size;
        variables.set(variable, index);
        localExports.set(name, index);
      }
    }
    const getters = [...variables.keys()].map((variable) => `() => ${variable}`);
    const header =
      `'use strict'; return ${this.shape.hasTopLevelAwait ? 'async ' : ''}function* () {` +
      `const [${[...importedNames].join()}] = ${IMPORTS}; ${PUBLISH}([${getters.join()}]); ${this.#prologue} yield;`;
    return { header, text: this.#text };
  }

  /** Removes the `import` or `export` syntax of a top-level statement. Returns the code that is left. */
  #rewriteStatement(node: AnyNode): AnyNode | null {
    switch (node.type) {
      case 'ImportDeclaration': {
        const request = this.#request(node.source, node.attributes);
        for (const specifier of node.specifiers) {
          const named = specifier.type === 'ImportSpecifier' ? nameOf(specifier.imported) : 'default';
          const name = specifier.type === 'ImportNamespaceSpecifier' ? null : named;
          this.shape.imports.set(specifier.local.name, { request, name });
        }
        break;
      }
      case 'ExportAllDeclaration': {
        const request = this.#request(node.source, node.attributes);
        if (node.exported) this.shape.reexports.set(nameOf(node.exported), { request, name: null });
        else this.shape.starExports.push(request);
        break;
      }
      case 'ExportNamedDeclaration': {
        if (node.declaration) {
          for (const { name } of boundBy(node.declaration)) this.#exported.set(name, name);
          this.#text.replace(node.start, node.declaration.start, ';');
          return node.declaration;
        }
        const request = node.source ? this.#request(node.source, node.attributes) : null;
        for (const { local, exported } of node.specifiers) {
          if (request === null) this.#exported.set(nameOf(exported), nameOf(local));
          else this.shape.reexports.set(nameOf(exported), { request, name: nameOf(local) });
        }
        break;
      }
      case 'ExportDefaultDeclaration':
        this.#rewriteDefaultExport(node);
        return node.declaration;
      default:
        return node;
    }
    this.#text.replace(node.start, node.end, ';');
    return null;
  }

  #request(source: Literal, attributes: readonly ImportAttribute[]): number {
    const entries = attributes.map(({ key, value }) => [nameOf(key), value.value]);
    return this.shape.requests.push({ specifier: nameOf(source), attributes: Object.fromEntries(entries) }) - 1;
  }

  #rewriteDefaultExport({ start, end, declaration }: ExportDefaultDeclaration): void {
    const text = this.#text;
    const [id] = declaration.type === 'Identifier' ? [] : boundBy(declaration);
    this.#exported.set('default', id?.name ?? DEFAULT_EXPORT);
    if (id !== undefined || declaration.type === 'FunctionDeclaration') {
      text.replace(start, declaration.start, ';');
      if (id !== undefined) return;
      const parameters = text.endOf(UP_TO_PARAMETERS, declaration.start);
      text.replace(parameters, parameters, ` ${DEFAULT_EXPORT}`);
      this.#prologue = `({}).constructor.defineProperty(${DEFAULT_EXPORT}, 'name', { value: 'default' });`;
      return;
    }
    // The property gives an anonymous function or class the name "default".
    text.replace(start, text.endOf(EXPORT_DEFAULT, start), `;const ${DEFAULT_EXPORT} = { default:`);
    text.replace(text.original[end - 1] === ';' ? end - 1 : end, end, '}.default;');
  }

  /**
   * Rewrites the uses of imported names in a syntax node.
   *
   * @param outer  the imported names that no enclosing scope shadows
   */
  #visit(node: AnyNode, parent: AnyNode, outer: ReadonlySet<string>, isTopLevel: boolean): void {
    if (node.type === 'Identifier') {
      if (outer.has(node.name) && !this.#assigned.has(node)) this.#callGetter(node, parent);
      return;
    }
    redirectImport(this.#text, node);
    guardCatch(this.#text, node);
    if (node.type === 'MetaProperty' && node.meta.name === 'import') {
      this.#text.replace(node.start, node.end, IMPORT_META);
    }
    if (node.type === 'NewExpression') this.#constructed.add(leftmost(node.callee));
    for (const target of assignedBy(node)) this.#assigned.add(target);
    if (isTopLevel && awaits(node)) this.shape.hasTopLevelAwait = true;

    const shadowing = declaredIn(node, parent).filter(({ name }) => outer.has(name));
    const visible = shadowing.length === 0 ? outer : without(outer, shadowing);
    for (const child of childrenOf(node)) this.#visit(child, node, visible, isTopLevel && !isFunction(node));
  }

  #callGetter(node: Identifier, parent: AnyNode): void {
    const key = parent.type === 'Property' && parent.shorthand ? `${node.name}: ` : '';
    this.#text.replace(node.start, node.end, this.#constructed.has(node) ? `(${node.name}())` : `${key}${node.name}()`);
  }
}

function without(names: ReadonlySet<string>, variables: readonly Identifier[]): Set<string> {
  const rest = new Set(names);
  for (const { name } of variables) rest.delete(name);
  return rest;
}

function leftmost(node: AnyNode): AnyNode {
  if (node.type === 'MemberExpression') return leftmost(node.object);
  return node.type === 'TaggedTemplateExpression' ? leftmost(node.tag) : node;
}

function assignedBy(node: AnyNode): Identifier[] {
  if (node.type === 'UpdateExpression') return boundBy(node.argument);
  const assigns =
    node.type === 'AssignmentExpression' || node.type === 'ForInStatement' || node.type === 'ForOfStatement';
  return assigns ? boundBy(node.left) : [];
}

function awaits(node: AnyNode): boolean {
  if (node.type === 'ForOfStatement') return node.await;
  return node.type === 'AwaitExpression' || (node.type === 'VariableDeclaration' && node.kind === 'await using');
}
