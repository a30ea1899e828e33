/** Finds the methods of a module with acorn. Stripping types keeps all offsets, so they also apply to the TypeScript. */
import { type AnyNode, type BlockStatement, type Pattern, parse } from 'acorn';

/** Offsets in a file. `end` is exclusive. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

export interface MethodSyntax extends Span {
  /** Empty for an anonymous class. */
  readonly className: string;
  readonly name: string;
  readonly parameters: readonly Pattern[];
  readonly body: BlockStatement;
}

/** Lists the methods of every class in a JavaScript module. A module with a syntax error has none. */
export function methodsIn(script: string): MethodSyntax[] {
  try {
    return descendants(parse(script, { ecmaVersion: 'latest', sourceType: 'module' }), []).flatMap(methodsOfClass);
  } catch {
    return [];
  }
}

function methodsOfClass(node: AnyNode): MethodSyntax[] {
  if (node.type !== 'ClassDeclaration' && node.type !== 'ClassExpression') return [];
  const className = node.id?.name ?? '';
  return node.body.body.flatMap((member) => {
    if (member.type !== 'MethodDefinition' || member.key.type !== 'Identifier') return [];
    const { key, value, start, end } = member;
    return [{ className, name: key.name, parameters: value.params, body: value.body, start, end }];
  });
}

/** Appends a node and all nodes below it to `found`. */
function descendants(node: AnyNode, found: AnyNode[]): AnyNode[] {
  found.push(node);
  for (const child of Object.values(node).flat()) if (typeof child?.type === 'string') descendants(child, found);
  return found;
}
