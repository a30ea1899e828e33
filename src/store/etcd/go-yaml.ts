/**
 * Reads YAML as etcd does. etcd uses go-yaml v2, which follows YAML 1.1 and is more lenient than the `yaml` package:
 *
 * - It reads only the first document.
 * - A lone CR ends a line, a comment needs no space before it, and `\'` is an escape.
 * - The continuation lines of brackets and quotes need no indentation.
 * - Fields and merge keys (`<<`) apply in their order, so the last value wins.
 *
 * Scalars stay strings, because the flag decides their type: `name: 010` is not a number.
 */
import {
  Composer,
  type CST,
  isAlias,
  isMap,
  isScalar,
  isSeq,
  LineCounter,
  Parser,
  type Scalar,
  type YAMLMap,
} from 'yaml';
import { splitLines } from '../../kernel/text/text-file.ts';
import { LenientLexer, type YamlToken } from './lenient-lexer.ts';

export type YamlValue = string | null | readonly YamlValue[] | ReadonlyMap<string, YamlValue>;

/** Far more than any configuration needs, and far less than overflows the parser's stack. */
const DEPTH_MAX = 200;
/** Limit on tokens, and on values after aliases are expanded. The parser takes hundreds of bytes for each token. */
const TOKENS_MAX = 100_000;
/** The lexer scans an unfinished value again for each line. Scanning this many characters counts as one token. */
const CHARACTERS_PER_TOKEN = 200;
const STANDARD_TAG = 'tag:yaml.org,2002:';

/** @throws SyntaxError  if the text is malformed or exceeds a limit */
export function readGoYaml(text: string, warn: (problem: string) => void): YamlValue {
  const lines = new LineCounter();
  lines.addNewLine(0);
  const tokens = firstDocument(splitLines(text), new Parser(lines.addNewLine), warn);
  const composer = new Composer({ schema: 'failsafe', resolveKnownTags: false, merge: false, uniqueKeys: false });
  const [document] = composer.compose(tokens, true);
  const [problem] = document?.errors ?? [];
  if (problem !== undefined) throw new SyntaxError(`${problem.message} at line ${lines.linePos(problem.pos[0]).line}`);
  return new Converter(lines, warn).convert(document?.contents);
}

function* firstDocument(lines: string[], parser: Parser, warn: (problem: string) => void): Generator<CST.Token> {
  for (const { source, line, needsSpace } of tokensWithinLimits(lines, parser)) {
    if (needsSpace) yield* parser.next(' ');
    for (const parsed of parser.next(source)) {
      if (parsed.type === 'error') throw new SyntaxError(`${parsed.message} at line ${line}`);
      yield parsed;
      if (parsed.type === 'document') return warnOfIgnoredLines(lines, line, warn);
    }
  }
  yield* parser.end();
}

/** Lexes line by line, and checks the limits after the parser has taken each token, before more memory is spent. */
function* tokensWithinLimits(lines: string[], parser: Parser): Generator<YamlToken> {
  const lexer = new LenientLexer();
  let cost = 0;
  for (const [index, text] of lines.entries()) {
    const { scanLength, tokens } = lexer.readLine(text, index === lines.length - 1);
    cost += scanLength / CHARACTERS_PER_TOKEN;
    for (const token of tokens) {
      yield token;
      cost += 1;
      checkLimits(parser.stack.length, cost, index + 1);
    }
    checkLimits(parser.stack.length, cost, index + 1); // a line inside a long value has no token
  }
  lexer.end();
}

function checkLimits(depth: number, cost: number, line: number): void {
  if (depth > DEPTH_MAX) throw new SyntaxError(`values are nested more than ${DEPTH_MAX} levels deep at line ${line}`);
  if (cost > TOKENS_MAX) throw new SyntaxError(`it is too long for a configuration, at line ${line}`);
}

function warnOfIgnoredLines(lines: string[], firstLine: number, warn: (problem: string) => void): void {
  const hasContent = lines.slice(firstLine - 1).some((text) => !/^(---|\.\.\.)?\s*(#|$)/.test(text));
  if (hasContent) warn(`only the first YAML document is read, as in etcd: ignoring everything from line ${firstLine}`);
}

/** Converts nodes to values. An alias shares the value of its anchor, but counts towards the limit at its full size. */
class Converter {
  readonly #anchors = new Map<string, { readonly value: YamlValue; readonly size: number }>();
  readonly #lines: LineCounter;
  readonly #warn: (problem: string) => void;
  #size = 0;

  constructor(lines: LineCounter, warn: (problem: string) => void) {
    this.#lines = lines;
    this.#warn = warn;
  }

  convert(node: unknown): YamlValue {
    if (isAlias(node)) {
      const anchor = this.#anchors.get(node.source);
      if (anchor === undefined) throw this.#error(node, `the alias *${node.source} has no complete anchor before it`);
      this.#size += anchor.size;
      if (this.#size > TOKENS_MAX) throw this.#error(node, `aliases expand to more than ${TOKENS_MAX} values`);
      return anchor.value;
    }
    if (!isMap(node) && !isSeq(node) && !isScalar(node)) return null;
    const before = this.#size;
    this.#size += isScalar(node) ? 1 + String(node.value).length / CHARACTERS_PER_TOKEN : 1;
    let value: YamlValue;
    if (isScalar(node)) value = convertScalar(node);
    else value = isSeq(node) ? node.items.map((item) => this.convert(item)) : this.#convertMap(node);
    if (node.anchor !== undefined) this.#anchors.set(node.anchor, { value, size: this.#size - before });
    return value;
  }

  #convertMap(node: YAMLMap): YamlValue {
    const fields = new Map<string, YamlValue>();
    for (const pair of node.items) {
      const [name, value] = [this.convert(pair.key), this.convert(pair.value)];
      if (typeof name !== 'string') throw this.#error(node, 'the name of a field must be text');
      const isMerge = name === '<<' && isScalar(pair.key) && pair.key.type === 'PLAIN';
      if (!isMerge) {
        fields.set(name, value);
        continue;
      }
      const earlier = new Map(fields);
      this.#size += earlier.size;
      if (this.#size > TOKENS_MAX) throw this.#error(node, `merges expand to more than ${TOKENS_MAX} values`);
      for (const merged of [value].flat().reverse()) {
        if (!(merged instanceof Map)) throw this.#error(node, '<< must be followed by fields, or by aliases of fields');
        for (const [field, each] of merged) fields.set(field, each);
      }
      for (const [field, each] of earlier)
        if (fields.get(field) !== each) this.#warn(`as in etcd, a later << overrides ${field}: put the << first`);
    }
    return fields;
  }

  #error({ range }: Pick<Scalar, 'range'>, problem: string): SyntaxError {
    return new SyntaxError(`${problem} at line ${this.#lines.linePos(range?.[0] ?? 0).line}`);
  }
}

function convertScalar({ value, type, tag }: Scalar): string | null {
  const text = String(value ?? '');
  if (tag === `${STANDARD_TAG}binary`) return Buffer.from(text, 'base64').toString();
  const mayBeNull = tag === undefined ? type === 'PLAIN' : tag === `${STANDARD_TAG}null`;
  return mayBeNull && /^(|~|null|Null|NULL)$/.test(text) ? null : text;
}
