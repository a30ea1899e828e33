import { evaluate, parse, type ValueNode } from '@humanwhocodes/momoa';
import { isStackOverflow } from '../../kernel/data/nesting.ts';
import { errorMessage } from '../../kernel/realms.ts';
import { printable } from '../../kernel/text/printable.ts';
import { splitLines, withoutByteOrderMark } from '../../kernel/text/text-file.ts';
import { fieldPath } from './parts.ts';

/** A parsed JSON value, with the starting line of each nested value, keyed by a path such as `faults[2].atMs`. */
export interface LocatedJson {
  readonly value: unknown;
  readonly lines: ReadonlyMap<string, number>;
}

export interface JsonProblem {
  /** Path of the offending value, or undefined for a syntax error. */
  readonly path: string | undefined;
  readonly line: number;
  readonly column: number;
  readonly what: string;
}

/** Throws an error for a problem at the offset `at`. `path` names the offending value, if there is one. */
type Reject = (at: number, what: string, path?: string) => never;

/** Bounds the number of values, because the parser's syntax tree takes hundreds of bytes for each. */
const SEPARATORS_MAX = 500_000;
/** Ample for handwritten files, and far below what would overflow the stack of code that walks the value. */
const DEPTH_MAX = 20;
const TOO_DEEP = `expected at most ${DEPTH_MAX} levels of nested objects and lists`;

/**
 * Parses JSON with comments and trailing commas. Also rejects input that would silently lose data: duplicate fields,
 * and numbers too large to represent exactly. Throws the error that `makeError` returns for the first problem.
 */
export function readJson(file: string, makeError: (problem: JsonProblem) => Error): LocatedJson {
  const text = withoutByteOrderMark(file);
  const reject: Reject = (at, what, path) => {
    const lines = splitLines(text.slice(0, at));
    throw makeError({ path, line: lines.length, column: (lines.at(-1) ?? '').length + 1, what });
  };
  const body = parseText(text, reject);
  const lines = locateValues(body, text, reject);
  return { value: evaluate(body), lines };
}

function parseText(text: string, reject: Reject): ValueNode {
  if (text.split(/[,[{]/, SEPARATORS_MAX + 2).length > SEPARATORS_MAX + 1)
    reject(0, `expected at most ${SEPARATORS_MAX} commas and opening brackets in a file: shorten it`);
  try {
    return parse(text, { mode: 'jsonc', allowTrailingCommas: true }).body;
  } catch (error) {
    if (isStackOverflow(error)) reject(0, TOO_DEEP);
    // The parser's message ends with the line and column.
    const what = printable(errorMessage(error).replace(/\. \(\d+:\d+\)$/, ''));
    return reject(error instanceof Error && 'offset' in error ? Number(error.offset) : 0, what);
  }
}

/** Maps the path of every nested value to its line. Rejects duplicate fields and inexact numbers. */
function locateValues(body: ValueNode, text: string, reject: Reject): Map<string, number> {
  const lines = new Map<string, number>();
  const visit = (node: ValueNode, path: string, depth: number): void => {
    const { start, end } = node.loc;
    lines.set(path, start.line);
    if (depth === DEPTH_MAX && (node.type === 'Array' || node.type === 'Object')) reject(start.offset, TOO_DEEP);
    if (node.type === 'Array') {
      for (const [index, { value }] of node.elements.entries()) visit(value, `${path}[${index}]`, depth + 1);
    } else if (node.type === 'Object') {
      for (const { name, value } of node.members) {
        const at = fieldPath(path, String(evaluate(name)));
        if (lines.has(at)) reject(name.loc.start.offset, 'appears twice: remove one of them', at);
        visit(value, at, depth + 1);
      }
    } else if (node.type === 'Number' && !isExact(node.value)) {
      const written = text.slice(start.offset, end.offset);
      reject(start.offset, `is too large to represent exactly: got ${written}; quote it if it is a string`, path);
    }
  };
  visit(body, '', 0);
  return lines;
}

function isExact(number: number): boolean {
  return Number.isFinite(number) && (!Number.isInteger(number) || Number.isSafeInteger(number));
}
