import { isNestedTooDeeply, NESTED_TOO_DEEPLY } from '../../../kernel/data/nesting.ts';
import { errorMessage } from '../../../kernel/realms.ts';
import { splitLines } from '../../../kernel/text/text-file.ts';
import { HistoryError } from '../history.ts';
import { type Form, malformed } from './form.ts';

/**
 * Parses a JSON history in any of three layouts: one array of objects, one object per line, or a sequence of multi-line
 * objects as jq prints them.
 */
export function readJsonForms(text: string): Form[] {
  if (/^\s*(\[|\{[ \t]*[\r\n])/.test(text)) return readObjects(text);
  return splitLines(text).flatMap((source, index) => {
    const line = index + 1;
    return source.trim() === ''
      ? []
      : [{ line, value: parse(source.replace(/,\s*$/, ''), line, 'each line must be one JSON object') }];
  });
}

/** Parses the objects one at a time, so that each has its line number. A syntax tree of a long history would not fit in memory. */
function readObjects(text: string): Form[] {
  const forms: Form[] = [];
  const isArray = text.trimStart().startsWith('[');
  let line = 1;
  let lineCountedTo = 0;
  const lineAt = (offset: number): number => {
    line += splitLines(text.slice(lineCountedTo, offset)).length - 1;
    lineCountedTo = offset;
    return line;
  };
  let at = skipSeparators(text, isArray ? text.indexOf('[') + 1 : 0);
  while (text[at] === '{') {
    const end = endOfObject(text, at);
    forms.push({
      line: lineAt(at),
      value: parse(text.slice(at, end), line, 'see the object that starts on this line'),
    });
    at = skipSeparators(text, end);
  }
  if (isArray && at === text.length)
    throw malformed(lineAt(at), "the file ends before the ']' that closes the history");
  const isClosed = isArray && text[at] === ']';
  if (isClosed) at = skipSeparators(text, at + 1);
  if (at === text.length) return forms;
  refuseComment(text.slice(at, at + 2), lineAt(at));
  const expected = isClosed ? "nothing after the ']' that closes the history" : 'a JSON object';
  throw malformed(lineAt(at), `expected ${expected}, found ${splitLines(text.slice(at, at + 40))[0]}`);
}

function skipSeparators(text: string, from: number): number {
  let at = from;
  while (at < text.length && ', \t\r\n'.includes(text.charAt(at))) at += 1;
  return at;
}

/** Returns the offset after the object that starts at `start`, or the length of the text if it is not closed. */
function endOfObject(text: string, start: number): number {
  let depth = 0;
  let isInString = false;
  for (let at = start; at < text.length; at += 1) {
    const character = text[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += character === '\\' ? 1 : 0;
    else if (character === '{') depth += 1;
    else if (character === '}') {
      depth -= 1;
      if (depth === 0) return at + 1;
    }
  }
  return text.length;
}

/** Matches a character that JSON allows outside of strings. The letters are those of exponents, true, false and null. */
const OUTSIDE_STRINGS = /[\s{}[\]:,\d.+\-Eaeflnrstu]/;

/** Throws if the first text that cannot be JSON starts a comment. `line` is the line on which `source` starts. */
function refuseComment(source: string, line: number): void {
  let isInString = false;
  for (let at = 0; at < source.length; at += 1) {
    const character = source.charAt(at);
    if (character === '"') isInString = !isInString;
    else if (isInString) at += character === '\\' ? 1 : 0;
    else if (!OUTSIDE_STRINGS.test(character)) {
      if (!/^(\/[/*]|#|;.)/.test(source.slice(at, at + 2))) return;
      throw malformed(line + splitLines(source.slice(0, at)).length - 1, 'JSON has no comments: remove this one');
    }
  }
}

/** Fields that may hold nanoseconds since 1970, and are parsed as bigints if necessary. */
const TIMES = new Set(['time', 'invokeAt', 'completeAt']);

function parse(source: string, line: number, layout: string): unknown {
  if (isNestedTooDeeply(source)) throw malformed(line, NESTED_TOO_DEEPLY);
  try {
    return JSON.parse(source, (name, value: unknown, { source: written = '' }: { readonly source?: string } = {}) => {
      const isLong = typeof value === 'number' && /^-?\d{16,}$/.test(written) && !Number.isSafeInteger(value);
      if (isLong && TIMES.has(name)) return BigInt(written);
      if (isLong && String(value) !== written) {
        throw malformed(line, `${written} is too large to represent exactly as a number: write it as a string`);
      }
      return value;
    });
  } catch (error) {
    if (error instanceof HistoryError) throw error;
    refuseComment(source, line);
    const why = errorMessage(error);
    const what = `line ${line}: not a JSON value (${why}): ${layout}`;
    throw new HistoryError('malformed', what);
  }
}
