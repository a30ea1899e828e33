/**
 * Splits YAML into tokens, and repairs what go-yaml accepts but the `yaml` package does not: a comment without a space
 * before it, the escape `\'`, and unindented continuation lines of brackets and quotes.
 */
import { CST, Lexer } from 'yaml';

/** Tokens that the lexer adds for the parser. They stand for no text. */
const MARKERS: readonly string[] = [CST.SCALAR, CST.DOCUMENT, CST.FLOW_END];

export interface YamlToken {
  readonly source: string;
  /** The line that completed the token, counted from 1. */
  readonly line: number;
  /** Whether the parser must be given a space before this token. */
  readonly needsSpace: boolean;
}

interface LexedLine {
  /** Number of characters to scan: the line, and any unfinished value before it. */
  readonly scanLength: number;
  /** Produced on demand. All must be taken before the next line is read. */
  readonly tokens: Iterable<YamlToken>;
}

export class LenientLexer {
  readonly #lexer = new Lexer();
  #line = 0;
  /** Text that has not been turned into tokens yet. */
  #pending = '';
  #previousToken = '';
  #openBrackets = 0;
  /** The line on which the outermost open bracket or quote starts, and the indentation that its further lines need. */
  #opened: { readonly line: number; readonly indentation: string } | null = null;

  readLine(text: string, isLast: boolean): LexedLine {
    const chunk = `${this.#opened?.indentation ?? ''}${text}${isLast ? '' : '\n'}`;
    this.#line += 1;
    this.#pending += chunk;
    return { scanLength: this.#pending.length, tokens: this.#lex(chunk, isLast) };
  }

  /** @throws SyntaxError  if a bracket or quote is still open */
  end(): void {
    if (this.#opened !== null)
      throw new SyntaxError(`a bracket or quote from line ${this.#opened.line} is never closed`);
  }

  *#lex(chunk: string, isLast: boolean): Generator<YamlToken> {
    for (const token of this.#lexer.lex(chunk, !isLast)) yield this.#take(token);
    // At the end of the text, the lexer returns an unclosed quote as a token.
    const isInQuotes = isLast ? /^(".*[^"]|'.*[^'])$/s.test(this.#previousToken) : /^["']/.test(this.#pending);
    if (this.#openBrackets === 0 && !isInQuotes) this.#opened = null;
    else this.#opened ??= { line: this.#line, indentation: ' '.repeat(chunk.search(/[^\s?:-]|\n|$/) + 1) };
  }

  #take(token: string): YamlToken {
    const previous = this.#previousToken;
    const isText = previous === CST.SCALAR;
    const type = isText ? 'scalar' : CST.tokenType(token);
    this.#previousToken = token;
    if (isText || !MARKERS.includes(token)) this.#pending = this.#pending.slice(token.length);
    if (type === 'flow-seq-start' || type === 'flow-map-start') this.#openBrackets += 1;
    if (type === 'flow-seq-end' || type === 'flow-map-end') this.#openBrackets = Math.max(0, this.#openBrackets - 1);
    return {
      source: type === 'double-quoted-scalar' ? unescapeSingleQuotes(token) : token,
      line: this.#line,
      needsSpace: type === 'comment' && /["'\]}]$/.test(previous),
    };
  }
}

function unescapeSingleQuotes(token: string): string {
  return token.replace(/\\(')|\\./g, (all, quote) => quote ?? all);
}
