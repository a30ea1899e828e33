import { splitLines } from '../../kernel/text/text-file.ts';
import { compare, op, type Txn } from '../../store/client/kv/operations.ts';
import type { Selection } from '../../store/client/kv/selection.ts';
import { UsageError } from '../command.ts';

type Condition = NonNullable<Txn['compares']>[number];
type Operation = NonNullable<Txn['success']>[number];

export const TXN_SCRIPT_HELP = `Write one condition or operation per line. If all conditions hold, the 'then' operations are executed, and
otherwise the 'else' operations. The whole transaction is atomic.

  if value KEY = TEXT              Compare bytes with =, !=, > or <
  if version KEY = NUMBER          Version 0 means a missing key; 'create' and 'mod' compare revisions
  then put KEY TEXT                Each operation starts with 'then' or 'else'
  then get KEY [--prefix|--range END]
  else del KEY [--prefix|--range END]
  then del --all                   Delete every key; in any other del, KEY must not be empty

Write text that contains spaces as a JSON string: "two words". Empty lines and lines that start with # are ignored.

Values are compared as bytes, so 9 is greater than 100. Therefore > and < refuse a number, unless it is quoted.
Quote numbers only if they all have the same length, such as "0100".`;

/**
 * Parses a transaction script.
 *
 * @param file  file name for error messages; absent for stdin
 */
export function parseTxn(script: string, file?: string): Txn {
  const name = file === undefined ? 'the transaction' : `the transaction in '${file}'`;
  const compares: Condition[] = [];
  const success: Operation[] = [];
  const failure: Operation[] = [];
  for (const [index, text] of splitLines(script).entries()) {
    const line = new Line(`line ${index + 1} of ${name}`, text.trimStart());
    if (line.isBlank()) continue;
    const side = line.keyword(['if', 'then', 'else']);
    if (side === 'if') compares.push(condition(line));
    else (side === 'then' ? success : failure).push(operation(line));
    line.end();
  }
  if (compares.length + success.length + failure.length === 0) {
    throw new UsageError(`${name} is empty: write lines like 'then put KEY TEXT'; see 'coterie txn --help'`);
  }
  return { compares, success, failure };
}

function condition(line: Line): Condition {
  const target = line.keyword(['value', 'version', 'create', 'mod']);
  const key = line.word('KEY');
  const sign = line.keyword(['=', '!=', '>', '<']);
  const relation = RELATIONS[sign];
  switch (target) {
    case 'value':
      if ((sign === '>' || sign === '<') && NUMBER.test(line.peek())) {
        const advice = `to compare bytes, write "${excerpt(line.peek())}" in quotes`;
        throw line.error(`${sign} compares values as bytes and not as numbers, so 9 is greater than 100: ${advice}`);
      }
      return compare.value(key)[relation](line.word('TEXT'));
    case 'version':
      return compare.version(key)[relation](line.number());
    case 'create':
      return compare.createRevision(key)[relation](line.number());
    case 'mod':
      return compare.modRevision(key)[relation](line.number());
    default:
      return target satisfies never;
  }
}

const RELATIONS = { '=': 'equals', '!=': 'notEquals', '>': 'greaterThan', '<': 'lessThan' } as const;

/** Matches text that a user would expect to be compared numerically, such as 100, -1.5, 1,000 or 1e3. */
const NUMBER = /^[-+]?\.?\d[\d.,_]*(?:e[-+]?\d+)?$/i;

function operation(line: Line): Operation {
  const verb = line.keyword(['put', 'get', 'del']);
  switch (verb) {
    case 'put':
      return op.put(line.word('KEY'), line.word('TEXT'));
    case 'get':
      return op.get(selection(line));
    case 'del':
      return deletion(line);
    default:
      return verb satisfies never;
  }
}

function deletion(line: Line): Operation {
  if (line.peek() === '""') throw line.error('KEY must not be empty: to delete every key, write del --all');
  if (line.peek() !== '--all') return op.delete(selection(line));
  line.keyword(['--all']);
  return op.delete({ all: true });
}

function selection(line: Line): Selection {
  // An unset shell variable expands to nothing, which would leave a flag in place of KEY.
  if (line.peek() === '--prefix' || line.peek() === '--range') throw line.error('KEY is missing');
  const key = line.word('KEY');
  if (line.isBlank()) return { key };
  return line.keyword(['--prefix', '--range']) === '--prefix' ? { prefix: key } : { from: key, to: line.word('END') };
}

/**
 * Returns the quoted string at the start of `text`, or null. Uses a loop, because a regular expression could overflow
 * the stack on a string with many escapes.
 */
function leadingString(text: string): string | null {
  if (!text.startsWith('"')) return null;
  for (let at = 1; at < text.length; at += text[at] === '\\' ? 2 : 1) {
    if (text[at] === '"') return text.slice(0, at + 1);
  }
  return null;
}

/** JavaScript counts U+FEFF as white space, but here it is part of a key or value. */
const BARE_WORD = /^[\S\ufeff]+/;
const SPACE = /^[^\S\ufeff]+/;

const EXCERPT_CHARACTERS_MAX = 80;

function excerpt(text: string): string {
  return text.length > EXCERPT_CHARACTERS_MAX ? `${text.slice(0, EXCERPT_CHARACTERS_MAX)}…` : text;
}

/** A cursor over one line of the script. */
class Line {
  readonly #location: string;
  #rest: string;

  constructor(place: string, text: string) {
    this.#location = place;
    this.#rest = text;
  }

  isBlank(): boolean {
    return this.#rest === '' || this.#rest.startsWith('#');
  }

  /** Returns the next word as it is written, with any quotes, or the empty string at the end of the line. */
  peek(): string {
    return leadingString(this.#rest) ?? BARE_WORD.exec(this.#rest)?.[0] ?? '';
  }

  /** Reads a word, bare or written as a JSON string. */
  word(name: string): string {
    const word = this.peek();
    if (word === '') throw this.error(`${name} is missing`);
    this.#rest = this.#rest.slice(word.length).replace(SPACE, '');
    return word.startsWith('"') ? this.#unquote(word) : word;
  }

  keyword<const Word extends string>(choices: readonly Word[]): Word {
    const given = this.word(choices.join(' or '));
    const choice = choices.find((candidate) => candidate === given);
    if (choice === undefined) throw this.error(`expected ${choices.join(' or ')}, found '${excerpt(given)}'`);
    return choice;
  }

  number(): number {
    const given = this.word('NUMBER');
    if (!/^\d+$/.test(given)) throw this.error(`expected a whole number, found '${excerpt(given)}'`);
    return Number(given);
  }

  end(): void {
    if (!this.isBlank()) throw this.error(`unexpected '${excerpt(this.#rest.trimEnd())}' at the end of the line`);
  }

  #unquote(word: string): string {
    try {
      return String(JSON.parse(word));
    } catch {
      throw this.error(`${excerpt(word)} is not a valid JSON string`);
    }
  }

  error(what: string): UsageError {
    return new UsageError(`${this.#location}: ${what}; see 'coterie txn --help'`);
  }
}
