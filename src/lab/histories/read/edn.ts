import { NESTED_TOO_DEEPLY, NESTING_MAX } from '../../../kernel/data/nesting.ts';
import type { HistoryError } from '../history.ts';
import { type Form, malformed } from './form.ts';

/**
 * Parses EDN (github.com/edn-format/edn) into plain data. Keywords become strings that keep their colon, symbols and
 * characters become strings, lists become arrays, and maps with only string keys become objects. Tags are dropped.
 * Integers outside the safe range become bigints.
 *
 * Returns the top-level forms or, if the file is a single vector or list, its elements.
 */
export function readEdn(text: string): Form[] {
  return new EdnReader(text).readAll();
}

/** Matches whitespace or a comment, or captures a token: the discard marker `#_`, a bracket, a character or an atom. */
const TOKEN = /[\s,]+|;[^\r\n]*|(#_|#?\{|[[\]()}]|\\.[^\s,()[\]{}";]*|[^\s,()[\]{}";]+)/sy;
/** Matches a token that is not valid EDN, and starts a comment in other languages. */
const FOREIGN_COMMENT = /^(#$|\d*\/[/*])/;
const CLOSERS: Readonly<Record<string, string>> = { '[': ']', '(': ')', '{': '}', '#{': '}' };
const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '\r', b: '\b', f: '\f' };
const CHARACTERS: Readonly<Record<string, string>> = {
  newline: '\n',
  space: ' ',
  tab: '\t',
  return: '\r',
  formfeed: '\f',
  backspace: '\b',
};

class EdnReader {
  readonly #text: string;
  /** Offset of the first unread character. `#line` is its line number. */
  #at = 0;
  #line = 1;
  /** The lookahead token, or the empty string at the end of the file. `#nextLine` is the line where it starts. */
  #next = '';
  #nextLine = 1;
  /** Number of collections, tags and discards that enclose the value being read. */
  #depth = 0;

  constructor(text: string) {
    this.#text = text;
    this.#take();
  }

  readAll(): Form[] {
    const opener = this.#next;
    if (opener !== '[' && opener !== '(') return this.#formsIn('');
    this.#take();
    const forms = this.#formsIn(opener);
    if (this.#next === '') return forms;
    throw this.#error(`unexpected text after the '${CLOSERS[opener]}' that ends the history`);
  }

  /** Reads forms up to the bracket that closes `opener`, or to the end of the file if `opener` is empty. */
  #formsIn(opener: string, line = 1): Form[] {
    const closer = CLOSERS[opener] ?? '';
    const forms: Form[] = [];
    while (this.#next !== closer) {
      if (this.#next === '') throw this.#error(`the file ends before the '${opener}' of line ${line} is closed`);
      if (this.#next === '#_') {
        this.#take();
        this.#read();
      } else forms.push({ line: this.#nextLine, value: this.#read() });
    }
    this.#take();
    return forms;
  }

  #read(): unknown {
    const nests = this.#next.startsWith('#') || Object.hasOwn(CLOSERS, this.#next);
    if (nests && this.#depth === NESTING_MAX) throw this.#error(NESTED_TOO_DEEPLY);
    this.#depth += 1;
    const value = this.#readValue();
    this.#depth -= 1;
    return value;
  }

  #readValue(): unknown {
    const line = this.#nextLine;
    if (this.#next === '' || Object.values(CLOSERS).includes(this.#next)) {
      throw this.#error(`unexpected '${this.#next || 'end of file'}'`);
    }
    const token = this.#take();
    if (Object.hasOwn(CLOSERS, token)) {
      const items = this.#formsIn(token, line).map(({ value }) => value);
      if (token === '#{') return new Set(items);
      return token === '{' ? mapOf(items, line) : items;
    }
    if (token === '#_') this.#read();
    // Drop the tag and keep the tagged value.
    if (token.startsWith('#') && !token.startsWith('##')) return this.#read();
    return atomOf(token);
  }

  /** Returns the lookahead token and scans the next one. */
  #take(): string {
    const taken = this.#next;
    for (this.#next = ''; this.#next === '' && this.#at < this.#text.length;) {
      this.#nextLine = this.#line;
      TOKEN.lastIndex = this.#at;
      const match = this.#text[this.#at] === '"' ? stringAt(this.#text, this.#at) : TOKEN.exec(this.#text);
      if (match === null) throw this.#error(`the string that starts on line ${this.#line} is not closed`);
      const [passed, token = ''] = match;
      if (FOREIGN_COMMENT.test(token)) throw this.#error(`an EDN comment starts with ';', found ${token.slice(0, 40)}`);
      this.#at += passed.length;
      this.#line += passed.match(/\r\n?|\n/g)?.length ?? 0;
      this.#next = token;
    }
    if (this.#next === '') this.#nextLine = this.#line;
    return taken;
  }

  #error(what: string): HistoryError {
    return malformed(this.#nextLine, what);
  }
}

/**
 * Scans the string literal at `start`, and returns it in the form of a `TOKEN` regex match: `[matched text, token]`.
 * Returns null if the literal is unclosed. A regular expression would overflow the stack on long strings.
 */
function stringAt(text: string, start: number): [string, string] | null {
  for (let at = start + 1; at < text.length; at += text[at] === '\\' ? 2 : 1) {
    if (text[at] !== '"') continue;
    const token = text.slice(start, at + 1);
    return [token, token];
  }
  return null;
}

function mapOf(items: readonly unknown[], line: number): unknown {
  if (items.length % 2 === 1) throw malformed(line, 'a map has a key without a value');
  const pairs = items.flatMap((key, index): [unknown, unknown][] => (index % 2 === 0 ? [[key, items[index + 1]]] : []));
  const isPlain = pairs.every((pair): pair is [string, unknown] => typeof pair[0] === 'string');
  return isPlain ? Object.fromEntries(pairs) : new Map(pairs);
}

function atomOf(token: string): unknown {
  if (token.startsWith('"')) return token.slice(1, -1).replaceAll(/\\(u[\da-fA-F]{4}|.)/gs, (_, name) => escaped(name));
  if (token.startsWith('\\')) return CHARACTERS[token.slice(1)] ?? escaped(token.slice(1), {});
  if (token.startsWith('##')) return Number(token.slice(2).replace('Inf', 'Infinity'));
  if (token === 'nil') return null;
  if (token === 'true' || token === 'false') return token === 'true';
  const whole = /^([+-]?\d+)N?$/.exec(token)?.[1];
  if (whole !== undefined) return Number.isSafeInteger(Number(whole)) ? Number(whole) : BigInt(whole);
  const number = /^[+-]?\d/.test(token) ? Number(token.replace(/M$/, '')) : Number.NaN;
  // Ratios, symbols and keywords stay strings.
  return Number.isNaN(number) ? token : number;
}

function escaped(name: string, escapes = ESCAPES): string {
  if (/^u[\da-fA-F]{4}$/.test(name)) return String.fromCharCode(Number.parseInt(name.slice(1), 16));
  return escapes[name] ?? name;
}
