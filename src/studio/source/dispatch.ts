/**
 * Finds the branches of a method that are selected by the type of a message or timer. It evaluates only tests of that
 * type, such as `switch (message.type)` and `if (timer === 'election')`. Any other condition may go either way.
 */
import type { AnyNode, IfStatement, Pattern, Statement, SwitchStatement } from 'acorn';
import type { MethodSyntax, Span } from './syntax.ts';

/** A `case`, or a branch of an `if`, that the event's type selects. */
export interface SelectedBranch extends Span {
  readonly body: readonly Statement[];
}

export interface Dispatch {
  readonly branches: SelectedBranch[];
  /** The statements outside `branches` that can run for this type. */
  readonly common: Statement[];
  /** Whether the method has code that cannot run for this type. */
  isPruned: boolean;
  /** Whether the method has a `switch` on the type. */
  hasSwitch: boolean;
}

/** The result of a test. `maybe` means that its part about the type is true, and that it has other parts. */
type Truth = 'yes' | 'no' | 'maybe' | 'unknown';

/** @param parameters  the value of each parameter that carries the event, and undefined for the others */
export function dispatchOf(method: MethodSyntax, parameters: readonly unknown[]): Dispatch {
  const walker = new Walker();
  for (const [index, pattern] of method.parameters.entries()) walker.bind(pattern, parameters[index]);
  walker.walk([method.body]);
  return walker.dispatch;
}

/** Returns the statements of a block, or the statement itself. */
function flatten(statements: readonly Statement[]): readonly Statement[] {
  return statements.flatMap((each) => (each.type === 'BlockStatement' ? flatten(each.body) : [each]));
}

class Walker {
  readonly dispatch: Dispatch = { branches: [], common: [], isPruned: false, hasSwitch: false };
  readonly #variables: Map<string, unknown>;

  constructor(variables: ReadonlyMap<string, unknown> = new Map()) {
    this.#variables = new Map(variables);
  }

  /** Binds the names of a parameter or declaration. */
  bind(pattern: Pattern, value: unknown): void {
    if (value === undefined) return;
    if (pattern.type === 'Identifier') this.#variables.set(pattern.name, value);
    if (pattern.type === 'AssignmentPattern') this.bind(pattern.left, value);
    if (pattern.type !== 'ObjectPattern') return;
    for (const field of pattern.properties)
      if (field.type === 'Property' && !field.computed) this.bind(field.value, fieldOf(value, field.key));
  }

  /** Returns whether the statements certainly leave the method. */
  walk(statements: readonly Statement[]): boolean {
    const flat = flatten(statements);
    const exit = flat.findIndex((statement) => this.#visit(statement));
    if (exit !== -1 && exit < flat.length - 1) this.dispatch.isPruned = true;
    return exit !== -1;
  }

  #visit(statement: Statement): boolean {
    if (statement.type === 'IfStatement') return this.#visitIf(statement, false);
    if (statement.type === 'SwitchStatement') {
      const value = this.#valueOf(statement.discriminant);
      // A label that is not a string literal may be the one that matches.
      const isReadable = statement.cases.every(({ test }) => !test || stringOf(test) !== undefined);
      if (value !== undefined && isReadable) return this.#visitSwitch(statement, value);
    }
    // Follows a declaration such as `const { type } = message`.
    if (statement.type === 'VariableDeclaration' && statement.kind === 'const')
      for (const { id, init } of statement.declarations) if (init) this.bind(id, this.#valueOf(init));
    this.dispatch.common.push(statement);
    return exits([statement]);
  }

  /** Consecutive labels are one branch, with the statements of the last. */
  #visitSwitch({ cases }: SwitchStatement, value: unknown): boolean {
    this.dispatch.isPruned = true;
    this.dispatch.hasSwitch = true;
    const label = cases.find(({ test }) => test && stringOf(test) === value) ?? cases.find(({ test }) => !test);
    if (label === undefined) return false;
    const filled = cases.filter(({ consequent }) => consequent.length > 0);
    const previousEnd = filled.findLast(({ end }) => end <= label.start)?.end ?? 0;
    const first = cases.find(({ start }) => start >= previousEnd) ?? label;
    const last = filled.find(({ start }) => start >= label.start) ?? label;
    return this.#select({ start: first.start, end: last.end }, last.consequent);
  }

  /** @param isElse  whether the statement is reached only because a test of the type has failed */
  #visitIf(statement: IfStatement, isElse: boolean): boolean {
    const { test, consequent, alternate } = statement;
    const truth = this.#truthOf(test);
    if (truth === 'unknown') {
      if (isElse) return this.#select(statement, [statement]);
      const nested = new Walker(this.#variables);
      nested.walk([consequent]);
      if (alternate) nested.walk([alternate]);
      if (nested.dispatch.branches.length === 0) this.dispatch.common.push(statement);
      this.dispatch.branches.push(...nested.dispatch.branches);
      return false;
    }
    this.dispatch.isPruned = true;
    if (truth !== 'no') {
      const leaves = this.#select({ start: statement.start, end: consequent.end }, [consequent]);
      if (truth === 'yes') return leaves;
    }
    if (!alternate) return false;
    const leaves =
      alternate.type === 'IfStatement' ? this.#visitIf(alternate, true) : this.#select(alternate, [alternate]);
    return leaves && truth === 'no';
  }

  /** Records a branch, or the branches inside it if it tests the type again. */
  #select({ start, end }: Span, body: readonly Statement[]): boolean {
    const nested = new Walker(this.#variables);
    nested.walk(body);
    const { branches, common } = nested.dispatch;
    const isOnlyDispatch = branches.length > 0 && common.every(isBareExit);
    this.dispatch.branches.push(...(isOnlyDispatch ? branches : [{ start, end, body: flatten(body) }]));
    return exits(body);
  }

  #truthOf(test: AnyNode): Truth {
    if (test.type === 'LogicalExpression' && test.operator !== '??') {
      const [decisive, neutral] = test.operator === '||' ? (['yes', 'no'] as const) : (['no', 'yes'] as const);
      const truths = [this.#truthOf(test.left), this.#truthOf(test.right)];
      if (truths.includes(decisive)) return decisive;
      if (truths.every((truth) => truth === neutral)) return neutral;
      return truths.includes('yes') || truths.includes('maybe') ? 'maybe' : 'unknown';
    }
    if (test.type !== 'BinaryExpression' || !['===', '!==', '==', '!='].includes(test.operator)) return 'unknown';
    const type = this.#valueOf(test.left) ?? this.#valueOf(test.right);
    const literal = stringOf(test.right) ?? stringOf(test.left);
    if (type === undefined || literal === undefined) return 'unknown';
    return (type === literal) === test.operator.startsWith('=') ? 'yes' : 'no';
  }

  /** Evaluates an expression such as `message.type`, `timer` or `typeof timer`. Returns undefined for any other. */
  #valueOf(node: AnyNode): unknown {
    if (node.type === 'Identifier') return this.#variables.get(node.name);
    if (node.type === 'ChainExpression') return this.#valueOf(node.expression);
    if (node.type === 'MemberExpression' && !node.computed) return fieldOf(this.#valueOf(node.object), node.property);
    if (node.type !== 'UnaryExpression' || node.operator !== 'typeof') return undefined;
    const value = this.#valueOf(node.argument);
    return value === undefined ? undefined : typeof value;
  }
}

function exits(statements: readonly Statement[]): boolean {
  return flatten(statements).some(({ type }) => type === 'ReturnStatement' || type === 'ThrowStatement');
}

/** Whether the statement is a `break`, or a `return` without a value. */
export function isBareExit(statement: Statement): boolean {
  return statement.type === 'BreakStatement' || (statement.type === 'ReturnStatement' && !statement.argument);
}

function stringOf(node: AnyNode): string | undefined {
  if (node.type === 'TemplateLiteral' && node.expressions.length === 0)
    return node.quasis[0]?.value.cooked ?? undefined;
  return node.type === 'Literal' && typeof node.value === 'string' ? node.value : undefined;
}

/** Reads a field, if it is a `type` or an object that may have one. */
function fieldOf(value: unknown, key: AnyNode): unknown {
  if (typeof value !== 'object' || value === null || key.type !== 'Identifier') return undefined;
  const field: unknown = Reflect.get(value, key.name);
  return key.name === 'type' || typeof field === 'object' ? field : undefined;
}
