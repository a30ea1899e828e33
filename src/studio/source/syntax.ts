/**
 * Splits TypeScript into methods and statements, which is all that the studio needs to highlight a handler. Every
 * function takes `code` from `withoutText`, so brackets in comments and strings do not count.
 */

/** Offsets in a file. `end` is exclusive. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

export interface MethodSyntax extends Span {
  /** Empty for an anonymous class. */
  readonly className: string;
  readonly name: string;
  readonly parameters: readonly Span[];
  /** The inside of the braces. */
  readonly body: Span;
}

export type Statement = Span &
  (
    | { readonly type: 'if'; readonly test: Span; readonly consequent: Statement; readonly alternate: Statement | null }
    | { readonly type: 'switch'; readonly test: Span; readonly clauses: readonly Clause[] }
    | { readonly type: 'block'; readonly body: readonly Statement[] }
    | { readonly type: 'other' }
  );

/** Consecutive labels of a `switch`, and their statements. The label `default` is null. */
export interface Clause extends Span {
  readonly labels: readonly (Span | null)[];
  readonly body: readonly Statement[];
}

const CLASS = /(?<![\w$.])class\b(?:\s+(?!extends\b|implements\b)([\w$]+))?(?=\s*[\w${<])/g;
const METHOD = /((?:(?:public|protected|private|override|static|abstract|get|set)\s+)*)\*?\s*([\w$]+)\s*(?=[(<])/y;

/** Lists the methods of every class in a file. */
export function methodsIn(code: string): MethodSyntax[] {
  return [...code.matchAll(CLASS)].flatMap(({ 0: head, 1: className = '', index }) => {
    const open = bodyAfter(code, index + head.length);
    return open === null ? [] : methodsOfClass(code, className, inside(code, open));
  });
}

function methodsOfClass(code: string, className: string, { start, end }: Span): MethodSyntax[] {
  const methods: MethodSyntax[] = [];
  for (let at = skipSpace(code, start); at < end; at = skipSpace(code, at)) {
    const [head, modifiers = '', name = ''] = matchAt(METHOD, code, at) ?? [];
    const open = head === undefined || modifiers.includes('abstract') ? null : bodyAfter(code, at + head.length);
    if (open === null) {
      at = simpleEnd(code, at, end);
      continue;
    }
    const body = inside(code, open);
    const parameters = split(code, inside(code, code.indexOf('(', at)), ',');
    methods.push({ className, name, parameters, body, start: at, end: body.end + 1 });
    at = body.end + 1;
  }
  return methods;
}

/** Finds the brace that opens the body of a class or method, skipping object types. Returns null if there is none. */
function bodyAfter(code: string, from: number): number | null {
  let angles = 0;
  for (let at = from; at < code.length; at = next(code, at)) {
    const character = code[at];
    if (character === ';' || character === '}') return null;
    if (character === '<') angles += 1;
    if (character === '>' && code[at - 1] !== '=') angles -= 1;
    const isType = (): boolean => /(?:[:|&]|=>|\b(?:is|readonly|keyof))\s*$/.test(code.slice(from, at));
    if (character === '{' && angles === 0 && !isType()) return at;
  }
  return null;
}

export function statementsIn(code: string, { start, end }: Span): Statement[] {
  const statements: Statement[] = [];
  for (let at = skipSpace(code, start); at < end;) {
    const statement = statementAt(code, at, end);
    statements.push(statement);
    at = skipSpace(code, statement.end);
  }
  return statements;
}

function statementAt(code: string, start: number, limit: number): Statement {
  if (code[start] === '{') {
    const body = inside(code, start);
    return { type: 'block', body: statementsIn(code, body), start, end: body.end + 1 };
  }
  const [head, keyword] = matchAt(/(if|switch|for|while)\s*(?=\()/y, code, start) ?? [];
  if (head === undefined) return { type: 'other', start, end: simpleEnd(code, start, limit) };
  const test = inside(code, start + head.length);
  const after = skipSpace(code, test.end + 1);
  if (keyword === 'switch') {
    const body = inside(code, after);
    return { type: 'switch', test, clauses: clausesIn(code, body), start, end: body.end + 1 };
  }
  const consequent = statementAt(code, after, limit);
  if (keyword !== 'if') return { type: 'other', start, end: consequent.end };
  const [otherwise] = matchAt(/\s*else\b\s*/y, code, consequent.end) ?? [];
  const alternate = otherwise === undefined ? null : statementAt(code, consequent.end + otherwise.length, limit);
  return { type: 'if', test, consequent, alternate, start, end: (alternate ?? consequent).end };
}

function clausesIn(code: string, { start, end }: Span): Clause[] {
  const clauses: { labels: (Span | null)[]; body: Statement[]; start: number; end: number }[] = [];
  for (let at = skipSpace(code, start); at < end;) {
    const [label] = matchAt(/case\b[^:]*:|default\s*:/y, code, at) ?? [];
    let clause = clauses.at(-1);
    if (clause === undefined || (label !== undefined && clause.body.length > 0)) {
      clause = { labels: [], body: [], start: at, end: at };
      clauses.push(clause);
    }
    if (label === undefined) {
      const statement = statementAt(code, at, end);
      clause.body.push(statement);
      clause.end = statement.end;
    } else {
      clause.end = at + label.length;
      clause.labels.push(label.startsWith('case') ? { start: at + 'case'.length, end: clause.end - 1 } : null);
    }
    at = skipSpace(code, clause.end);
  }
  return clauses;
}

/** Finds the end of a statement or field: a semicolon, or a line break where JavaScript would insert one. */
function simpleEnd(code: string, start: number, limit: number): number {
  for (let at = start; at < limit; at = next(code, at)) {
    if (code[at] === ';') return at + 1;
    if (code[at] !== '\n') continue;
    const line = code.slice(start, at).trimEnd();
    const isComplete = /(?:[\w$)\]}'"`]|\+\+|--|[^=\s]>)$/.test(line);
    if (isComplete && matchAt(/\s*[\w$#}]/y, code, at) !== null) return start + line.length;
  }
  return Math.max(start + 1, start + code.slice(start, limit).trimEnd().length);
}

/**
 * Splits a span at each `separator` outside brackets, and trims the parts. In a list that is separated by commas, angle
 * brackets count too.
 */
export function split(code: string, { start, end }: Span, separator: string): Span[] {
  const parts: Span[] = [];
  let from = start;
  let angles = 0;
  for (let at = start; at < end; at = next(code, at)) {
    if (separator === ',' && code[at] === '<') angles += 1;
    if (angles > 0 && code[at] === '>' && code[at - 1] !== '=') angles -= 1;
    if (angles > 0 || at < from || !code.startsWith(separator, at)) continue;
    parts.push({ start: from, end: at });
    from = at + separator.length;
  }
  return [...parts, { start: from, end }].map((part) => trimmed(code, part)).filter((part) => part.start < part.end);
}

export function trimmed(code: string, { start, end }: Span): Span {
  return { start: skipSpace(code, start), end: start + code.slice(start, end).trimEnd().length };
}

/** Returns the span between the bracket at `open` and its partner, or the end of the file if it has none. */
export function inside(code: string, open: number): Span {
  let depth = 0;
  for (let at = open; at < code.length; at += 1) {
    if ('([{'.includes(code.charAt(at))) depth += 1;
    if (')]}'.includes(code.charAt(at))) depth -= 1;
    if (depth <= 0) return { start: open + 1, end: at };
  }
  return { start: open + 1, end: code.length };
}

/** Returns the offset after the character at `at`, or after the whole bracketed group that it opens. */
function next(code: string, at: number): number {
  return '([{'.includes(code.charAt(at)) ? inside(code, at).end + 1 : at + 1;
}

function skipSpace(code: string, at: number): number {
  return at + (matchAt(/\s*/y, code, at)?.[0].length ?? 0);
}

function matchAt(sticky: RegExp, code: string, at: number): RegExpExecArray | null {
  sticky.lastIndex = at;
  return sticky.exec(code);
}
