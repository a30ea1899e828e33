/** An element of a JSON array, as it was written. */
export interface JsonRecord {
  /** The line on which it starts, from 1. */
  readonly line: number;
  readonly text: string;
}

/** Whether the first line of a file starts an array or an object of several lines. Otherwise the file is JSON Lines. */
export function startsWholeJson(firstLine: string): boolean {
  return /^\[|[{[]$|[^}],$/.test(firstLine.trim());
}

/**
 * Returns the elements of one array, or the indented objects that jq and mongoexport print one after another.
 * @param text  has LF line ends
 * @throws SyntaxError
 */
export function jsonRecords(text: string): Iterable<JsonRecord> {
  const array = text.trimStart().startsWith('[') ? text : `[${text.replace(/\}(?=[ \t]*\n\s*\{)/g, '},')}]`;
  JSON.parse(array);
  return elementsOf(array);
}

/** The values of `JSON.parse` have no line numbers, and lose the digits of large numbers and the order of fields. */
function* elementsOf(array: string): Generator<JsonRecord> {
  let depth = 0;
  let isInString = false;
  let line = 1;
  let start: { readonly at: number; readonly line: number } | null = null;
  for (let at = 0; at < array.length; at += 1) {
    const character = array.charAt(at);
    if (isInString) {
      if (character === '\\') at += 1;
      isInString = character !== '"';
    } else if (depth === 1 && (character === ',' || character === ']')) {
      if (start !== null) yield { line: start.line, text: array.slice(start.at, at) };
      start = null;
    } else if (character === '\n') {
      line += 1;
    } else if (character !== ' ' && character !== '\t') {
      if (depth === 1) start ??= { at, line };
      isInString = character === '"';
      if (character === '[' || character === '{') depth += 1;
      if (character === ']' || character === '}') depth -= 1;
    }
  }
}
