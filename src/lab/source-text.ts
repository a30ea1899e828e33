/** Separates code from comments and strings, in TypeScript, Go and Java. That is enough to colour it and find imports. */

type Piece = 'comment' | 'text';

/** Replaces comments with spaces, preserving offsets and line breaks. */
export function withoutComments(source: string): string {
  return blank(source, ['comment']);
}

/** Like `withoutComments`, but also blanks the contents of strings, templates and regular expressions. */
export function withoutText(source: string): string {
  return blank(source, ['comment', 'text']);
}

export interface Import {
  readonly from: string;
  /** Whether this is a type-only import, which is erased at run time. */
  readonly typeOnly: boolean;
}

const STATEMENT = /(?:^|[;}\n])\s*(?:import|export)\b(\s+type\b)?(?:[^'"`;()=]*?\bfrom)?\s*(['"])([^'"\n]+)\2/g;
const CALL = /\bimport\s*\(\s*(['"`])([^'"`\n]+)\1/g;

/** Lists static imports, dynamic imports and re-exports. `code` must have no comments. */
export function imports(code: string): Import[] {
  const statements = [...code.matchAll(STATEMENT)].map(([, type, , from = '']) => ({
    from,
    typeOnly: type !== undefined,
  }));
  const calls = [...code.matchAll(CALL)].map(([, , from = '']) => ({ from, typeOnly: false }));
  return [...statements, ...calls];
}

/**
 * Matches the next comment, string, slash, backtick or brace. Braces are counted to find the end of `${…}` in
 * templates.
 */
const PIECES =
  /(?<comment>\/\/[^\n]*|\/\*[\s\S]*?\*\/)|(?<text>'(?:\\[\s\S]|[^'\\\n])*'|"(?:\\[\s\S]|[^"\\\n])*")|(?<slash>\/)|[`{}]/g;

const REGEX = /\/(?:\\.|\[(?:\\.|[^\]\\\n])*\]|[^/\\\n[])+\/[a-z]*/y;
const BEFORE_REGEX = /(?:^|[=(,:[!&|?{};+*%~^<>-]|\b(?:return|typeof|case|of|in))\s*$/;

function blank(source: string, kinds: readonly Piece[]): string {
  const result = source.split('');
  const erase = (kind: Piece, from: number, to: number): void => {
    if (!kinds.includes(kind)) return;
    for (let index = from; index < to; index += 1) if (result[index] !== '\n') result[index] = ' ';
  };
  // Brace depth at each open `${`. A closing brace at that depth resumes the template's text.
  const templates: number[] = [];
  let depth = 0;
  let at = 0;
  while (at < source.length) {
    PIECES.lastIndex = at;
    const match = PIECES.exec(source);
    if (match === null) break;
    const start = match.index;
    at = PIECES.lastIndex;
    const { comment, text, slash } = match.groups ?? {};
    if (comment !== undefined) {
      erase('comment', start, at);
    } else if (text !== undefined) {
      erase('text', start + 1, at - 1);
    } else if (slash !== undefined) {
      REGEX.lastIndex = start;
      if (!BEFORE_REGEX.test(source.slice(Math.max(0, start - 40), start)) || !REGEX.test(source)) continue;
      erase('text', start + 1, REGEX.lastIndex - 1);
      at = REGEX.lastIndex;
    } else if (match[0] === '{') {
      depth += 1;
    } else if (match[0] === '}' && templates.at(-1) !== depth) {
      depth -= 1;
    } else {
      if (match[0] === '}') depth = (templates.pop() ?? 1) - 1;
      const { end, embeds } = templateEnd(source, at);
      erase('text', at, end);
      at = end + (embeds ? 2 : 1);
      if (embeds) templates.push(++depth);
    }
  }
  return result.join('');
}

/** Finds the end of the template text that starts at `from`: the closing backtick or the next `${`. */
function templateEnd(source: string, from: number): { readonly end: number; readonly embeds: boolean } {
  for (let at = from; at < source.length; at += 1) {
    if (source[at] === '\\') at += 1;
    else if (source[at] === '`') return { end: at, embeds: false };
    else if (source[at] === '$' && source[at + 1] === '{') return { end: at, embeds: true };
  }
  return { end: source.length, embeds: false };
}
