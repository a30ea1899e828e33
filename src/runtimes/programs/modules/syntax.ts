/** Parses JavaScript, and finds what a module's identifiers refer to. The parser is loaded at first use. */
import { createRequire } from 'node:module';
import type { AnyNode, Identifier, Program as SyntaxTree } from 'acorn';

const require = createRequire(import.meta.url);

export function parse(source: string, sourceType: 'module' | 'commonjs'): SyntaxTree {
  const acorn: typeof import('acorn') = require('acorn');
  return acorn.parse(source, { ecmaVersion: 'latest', sourceType });
}

/** Finds the names that an ES module can import from a CommonJS module. Node uses a port of this lexer, merve. */
export function scanCommonJs(source: string): { exports: string[]; reexports: string[] } {
  const lexer: typeof import('cjs-module-lexer') = require('cjs-module-lexer');
  try {
    return lexer.parse(source);
  } catch {
    return { exports: [], reexports: [] };
  }
}

/** Returns a node's children, apart from the identifiers that name a property or a label. */
export function childrenOf(node: AnyNode): AnyNode[] {
  const children: AnyNode[] = [];
  if (node.type === 'MetaProperty') return children;
  const isComputed = 'computed' in node && node.computed;
  for (const [key, value] of Object.entries(node)) {
    if (typeof value !== 'object' || value === null || key === 'label') continue;
    if ((key === 'key' || key === 'property') && !isComputed) continue;
    if (typeof value.type === 'string') children.push(value);
    else if (Array.isArray(value)) for (const item of value) if (item !== null) children.push(item);
  }
  return children;
}

/** Returns the variables that a declaration declares, or that a pattern assigns to. */
export function boundBy(node: AnyNode | null | undefined): Identifier[] {
  switch (node?.type) {
    case 'Identifier':
      return [node];
    case 'VariableDeclaration':
      return node.declarations.flatMap(({ id }) => boundBy(id));
    case 'FunctionDeclaration':
    case 'ClassDeclaration':
      return boundBy(node.id);
    case 'ObjectPattern':
      return node.properties.flatMap(boundBy);
    case 'ArrayPattern':
      return node.elements.flatMap(boundBy);
    case 'Property':
      return boundBy(node.value);
    case 'AssignmentPattern':
      return boundBy(node.left);
    case 'RestElement':
      return boundBy(node.argument);
    default:
      return [];
  }
}

export function isFunction(node: AnyNode): boolean {
  return node.type.includes('Function');
}

/** Returns the variables of the scope that a node opens in strict code. */
export function declaredIn(node: AnyNode, parent: AnyNode): Identifier[] {
  switch (node.type) {
    case 'FunctionDeclaration':
    case 'FunctionExpression':
    case 'ArrowFunctionExpression':
      return [node.id, ...node.params].flatMap(boundBy);
    case 'ClassExpression':
      return boundBy(node.id);
    case 'BlockStatement':
      return [...node.body.flatMap(boundBy), ...(isFunction(parent) ? hoistedFrom(node) : [])];
    case 'StaticBlock':
      return [...node.body.flatMap(boundBy), ...hoistedFrom(node)];
    case 'SwitchCase':
      if (parent.type !== 'SwitchStatement') return [];
      return parent.cases.flatMap(({ consequent }) => consequent.flatMap(boundBy));
    case 'CatchClause':
      return boundBy(node.param);
    case 'ForStatement':
      return node.init?.type === 'VariableDeclaration' ? boundBy(node.init) : [];
    case 'ForInStatement':
    case 'ForOfStatement':
      return node.left.type === 'VariableDeclaration' ? boundBy(node.left) : [];
    default:
      return [];
  }
}

/** Returns the variables that `var` declares in a statement. */
function hoistedFrom(node: AnyNode): Identifier[] {
  if (node.type === 'VariableDeclaration') return node.kind === 'var' ? boundBy(node) : [];
  return /Expression|Declaration/.test(node.type) ? [] : childrenOf(node).flatMap(hoistedFrom);
}
