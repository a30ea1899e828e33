import { parseArgs } from 'node:util';
import { KEY_NOT_SHOWN, looksLikeKey, quoteUnlessKey } from '../kernel/text/key-material.ts';
import { nearest } from '../kernel/text/nearest.ts';
import { splitList } from '../runtimes/host/net/endpoint.ts';
import { argumentWords, flagWords, shellLine } from '../runtimes/host/shell/words.ts';
import { type Command, type Flag, UsageError } from './command.ts';
import { notBoolean, parseBoolean } from './values/boolean.ts';
import { type DurationRule, parseDuration } from './values/duration.ts';
import { parseSize } from './values/size.ts';

export const JSON_FLAG: Flag = { help: 'Print output as JSON' };

export const COMMON_FLAGS: Readonly<Record<string, Flag>> = {
  json: JSON_FLAG,
  help: { help: 'Show this help' },
};

const NEEDS_ENDPOINTS =
  'this command needs a running member, and cannot use --data: pass --endpoints HOST:PORT. If an embedded store listens on no port, call store.status() in its program to see its state';

/** Flag values by name. A boolean flag is the empty string when on, and false when explicitly turned off. */
type FlagValues = ReadonlyMap<string, string | false>;

/** The parsed and validated arguments and flags of a command. */
export class Arguments {
  readonly #positionals: readonly string[];
  readonly #flags: FlagValues;
  #typed: FlagValues;
  /** The words after `--`, for commands that run another program. */
  readonly rest: readonly string[];

  constructor(positionals: readonly string[], flags: FlagValues, rest: readonly string[] = []) {
    this.rest = rest;
    this.#positionals = positionals;
    this.#flags = flags;
    this.#typed = flags;
  }

  /** Returns a copy with values from the environment or the config file for flags that are not on the command line. */
  withSettings(settings: ReadonlyMap<string, string>): Arguments {
    const all = new Arguments(
      this.#positionals,
      new Map<string, string | false>([...settings, ...this.#flags]),
      this.rest,
    );
    all.#typed = this.#typed;
    return all;
  }

  /** Returns a copy with other positional arguments. */
  withPositionals(positionals: readonly string[]): Arguments {
    const copy = new Arguments(positionals, this.#flags, this.rest);
    copy.#typed = this.#typed;
    return copy;
  }

  /** Returns a required positional argument. */
  at(index: number): string {
    const value = this.#positionals[index];
    if (value === undefined)
      throw new Error(
        `internal error: a command read positional argument ${index}, which it does not declare as required`,
      );
    return value;
  }

  /** Returns the positional arguments from `index` on. */
  from(index: number): readonly string[] {
    return this.#positionals.slice(index);
  }

  has(flag: string): boolean {
    return this.text(flag) !== undefined;
  }

  /** Returns whether the command line sets a flag, even if only to turn it off. */
  isTyped(flag: string): boolean {
    return this.#typed.has(flag);
  }

  text(flag: string): string | undefined {
    const value = this.#flags.get(flag);
    return value === false ? undefined : value;
  }

  /**
   * Rebuilds the command line, quoted for a shell and without any password. `changes` overrides flags; null removes
   * one.
   */
  commandLine(changes: Readonly<Record<string, string | null>>): string {
    const flags = Object.entries({ ...Object.fromEntries(this.#typed), ...changes });
    const words = flags.flatMap(([flag, value]) => (value === null ? [] : printableFlag(flag, value)));
    return shellLine(argumentWords(this.#positionals, words));
  }

  /**
   * Returns the `--flag value` arguments for each of `flags` that was given on the command line. Passwords are omitted.
   */
  typedWords(flags: readonly string[]): string[] {
    return this.words(flags.filter((flag) => this.isTyped(flag)));
  }

  /** Like `typedWords`, but includes settings from the environment and the config file. */
  words(flags: readonly string[]): string[] {
    return flags.flatMap((flag) => {
      const value = this.#flags.get(flag);
      return value === undefined ? [] : printableFlag(flag, value);
    });
  }

  number(flag: string, { min, max }: { readonly min: number; readonly max: number }): number | undefined {
    const given = this.text(flag);
    return given === undefined ? undefined : wholeNumber(given, `--${flag}`, { min, max });
  }

  bytes(flag: string, bounds: { readonly min: number }): number | undefined {
    const given = this.text(flag);
    return given === undefined ? undefined : parseSize(given, `--${flag}`, bounds);
  }

  /** Returns a duration in milliseconds. */
  duration(flag: string, rule: DurationRule): number | undefined {
    const given = this.text(flag);
    return given === undefined ? undefined : parseDuration(given, `--${flag}`, rule);
  }

  oneOf<const Choice extends string>(flag: string, choices: readonly Choice[]): Choice | undefined {
    const given = this.text(flag);
    if (given === undefined) return undefined;
    const choice = choices.find((candidate) => candidate === given);
    if (choice === undefined) throw new UsageError(`--${flag} must be ${choices.join(' or ')}: got '${given}'`);
    return choice;
  }

  /** Parses a comma-separated list of choices. Returns an empty list if the flag is absent. */
  manyOf<const Choice extends string>(flag: string, choices: readonly Choice[]): readonly Choice[] {
    const given = this.text(flag);
    if (given === undefined) return [];
    return splitList(given).map((one) => {
      const choice = choices.find((candidate) => candidate === one);
      if (choice !== undefined) return choice;
      throw new UsageError(`--${flag} accepts ${choices.join(', ')}: got '${one}'`);
    });
  }
}

/** Formats a flag for a suggested command. The password in `--user` is dropped, because output may end up in a log. */
function printableFlag(flag: string, value: string | false): string[] {
  if (value === false) return [`--${flag}=false`];
  if (flag === 'user') return flagWords(flag, value.replace(/:.*/s, ''));
  return value === '' ? [`--${flag}`] : flagWords(flag, value);
}

export function wholeNumber(given: string, what: string, { min, max }: { min: number; max: number }): number {
  const value = Number(given);
  if (/^\d+$/.test(given.trim()) && value >= min && value <= max) return value;
  const bounds = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
  throw new UsageError(`${what} must be an integer ${bounds}: got '${given}'`);
}

/**
 * Parses the words after a command's name, and refuses those that the command would ignore or misread. With `--help`,
 * usage errors are ignored.
 */
export function parse(command: Command, words: readonly string[]): Arguments {
  if (command.hasOwnSyntax) {
    const asksForHelp = words.some((word) => /^--?h(elp)?$/.test(word));
    return new Arguments([], new Map(asksForHelp ? [['help', '']] : []), words);
  }
  const end = command.rest === undefined ? -1 : words.indexOf('--');
  const typed = end === -1 ? words : words.slice(0, end);
  const rest = end === -1 ? [] : words.slice(end + 1);
  const known: Readonly<Record<string, Flag>> = { ...command.flags, ...COMMON_FLAGS };
  const { tokens } = parseArgs({
    args: [...typed],
    options: Object.fromEntries(
      Object.entries(known).map(([name, { value, short }]) => [
        name,
        { type: value === undefined ? 'boolean' : 'string', ...(short === undefined ? {} : { short }) },
      ]),
    ),
    strict: false,
    allowPositionals: true,
    tokens: true,
  });
  const flags = new Map<string, string | false>();
  const positionals: string[] = [];
  let wrong: UsageError | null = null;
  let previousIndex = -1;
  for (const token of tokens) {
    // `parseArgs` reads a word such as -12 or -Qx7h as several short flags. No command has two, so only the first counts.
    if (token.index === previousIndex) continue;
    previousIndex = token.index;
    if (token.kind === 'positional') positionals.push(token.value);
    if (token.kind !== 'option') continue;
    const word = typed[token.index] ?? '';
    if (word === '-h' || word === '--help') return new Arguments([], new Map([['help', '']]));
    if (/^-\d/.test(word)) {
      positionals.push(word); // no flag starts with a digit, so this is a negative number
      continue;
    }
    wrong ??= checkFlag(token, known, flags.has(token.name));
    const takesValue = known[token.name]?.value !== undefined;
    const earlier = flags.get(token.name);
    if (takesValue) flags.set(token.name, `${earlier ? `${earlier},` : ''}${token.value ?? ''}`);
    else flags.set(token.name, parseBoolean(token.value ?? 'true') === false ? false : '');
  }
  const parsed = new Arguments(positionals, flags, rest);
  if (wrong === null && parsed.has('help')) return parsed;
  if (positionals.length > command.arguments.length && command.more === undefined)
    wrong ??= detachedBoolean(typed, known);
  wrong ??= checkCombination(command, parsed);
  wrong ??= checkArguments(command, parsed, flagAfterDashes(typed, known));
  if (command.rest !== undefined && !rest[0]) {
    const { name, arguments: taken } = command;
    wrong ??= new UsageError(`${name} needs a command to run: ${[name, ...taken, '--', command.rest].join(' ')}`);
  }
  if (wrong !== null) throw wrong;
  return parsed;
}

interface FlagToken {
  readonly name: string;
  readonly rawName: string;
  readonly value?: string | undefined;
  readonly inlineValue?: boolean | undefined;
}

function checkFlag(token: FlagToken, known: Readonly<Record<string, Flag>>, repeated: boolean): UsageError | null {
  const { name, value } = token;
  const flag = Object.hasOwn(known, name) ? known[name] : undefined;
  if (flag === undefined)
    return unknownFlag(
      token,
      Object.keys(known).filter((each) => !known[each]?.isHidden),
    );
  if (repeated && flag.isRepeatable !== true) return new UsageError(`--${name} may be given only once`);
  if (flag.value === undefined) {
    return value === undefined || parseBoolean(value) !== null ? null : notBoolean(value, `--${name}`);
  }
  if (value === undefined || (token.inlineValue === false && /^-(?!\d)/.test(value))) {
    return new UsageError(`--${name} needs a value: --${name} ${flag.value}`);
  }
  return value === '' && !flag.mayBeEmpty ? new UsageError(`--${name} must not be empty`) : null;
}

function unknownFlag({ name, rawName }: FlagToken, names: readonly string[]): UsageError {
  if (!rawName.startsWith('--') || looksLikeKey(rawName))
    return new UsageError(`unknown flag ${quoteUnlessKey(rawName)}: put -- before arguments that start with '-'`);
  if (name === 'data' && names.includes('endpoints')) return new UsageError(NEEDS_ENDPOINTS);
  const close = nearest(name, names);
  const hint = close === null ? '.' : `: did you mean --${close}?`;
  return new UsageError(`unknown flag '${rawName}'${hint} Valid flags: ${names.map((each) => `--${each}`).join(', ')}`);
}

function checkCombination({ flags }: Command, given: Arguments): UsageError | null {
  for (const [name, { excludes = [], requires }] of Object.entries(flags)) {
    if (!given.has(name)) continue;
    const excluded = excludes.find((other) => given.has(other));
    if (excluded !== undefined) return new UsageError(`--${name} cannot be combined with --${excluded}`);
    if (requires !== undefined && !given.has(requires)) return new UsageError(`--${name} requires --${requires}`);
  }
  return null;
}

/**
 * Returns an error that suggests `--flag=true` if the user wrote `--flag true` for a boolean flag. The form with a
 * space cannot be accepted, because `true` may be a positional argument such as a key.
 */
function detachedBoolean(typed: readonly string[], known: Readonly<Record<string, Flag>>): UsageError | null {
  for (const [index, word] of typed.entries()) {
    if (word === '--') break;
    const next = typed[index + 1] ?? '';
    if (!isNameOf(known, word) || known[word.slice(2)]?.value !== undefined || parseBoolean(next) === null) continue;
    return new UsageError(`too many arguments: if '${next}' is the value of ${word}, write ${word}=${next}`);
  }
  return null;
}

function checkArguments(command: Command, given: Arguments, afterDashes: string | undefined): UsageError | null {
  const { flags, arguments: required, optional, more, mayBeEmpty = [] } = command;
  const positionals = given.from(0);
  const standIn = Object.keys(flags).find((name) => flags[name]?.replacesArgument !== undefined);
  const advice = standIn === undefined ? '' : `; ${flags[standIn]?.replacesArgument}, pass --${standIn}`;
  const isReplaced = standIn !== undefined && given.has(standIn);
  const last = required.length - 1;
  if (isReplaced && positionals.length > last)
    return new UsageError(`--${standIn} cannot be combined with ${required[last]}: give only one`);
  const wrong = checkCount(
    isReplaced ? { ...command, arguments: required.slice(0, last) } : command,
    positionals,
    afterDashes,
  );
  if (wrong !== null) return positionals.length === last ? new UsageError(wrong.message + advice) : wrong;
  for (const [index, word] of positionals.entries()) {
    const name = required[index] ?? optional ?? more ?? '';
    if (word === '' && !mayBeEmpty.includes(name))
      return new UsageError(`${name} must not be empty${index === last ? advice : ''}`);
  }
  return null;
}

function checkCount(
  command: Command,
  positionals: readonly string[],
  afterDashes: string | undefined,
): UsageError | null {
  const { name, arguments: required, optional, more } = command;
  const wanted = optional !== undefined && positionals.length > required.length ? [...required, optional] : required;
  if (positionals.length === wanted.length || (more !== undefined && positionals.length > wanted.length)) return null;
  const takes = `${name} takes ${wanted.length === 0 ? 'no arguments' : listed(wanted)}`;
  const missing = wanted.slice(positionals.length);
  if (missing.length > 0) {
    return new UsageError(`${takes}: ${listed(missing)} ${missing.length === 1 ? 'is' : 'are'} missing`);
  }
  const extra = positionals.slice(wanted.length);
  // A shell splits an unquoted key into one argument for each line.
  const shown = extra.some(looksLikeKey) ? `text ${KEY_NOT_SHOWN}` : listed(extra.map((word) => `'${word}'`));
  const tooMany = `unexpected ${shown}`;
  return new UsageError(`${takes}: ${tooMany}${extraArgumentsHint(wanted, afterDashes)}`);
}

function extraArgumentsHint(wanted: readonly string[], afterDashes: string | undefined): string {
  if (afterDashes !== undefined) return `; flags after -- are treated as arguments, so put ${afterDashes} before it`;
  return wanted.length === 0 ? '' : '; quote arguments that contain spaces';
}

/** Finds a known flag that was parsed as an argument because it follows `--`. */
function flagAfterDashes(typed: readonly string[], known: Readonly<Record<string, Flag>>): string | undefined {
  const end = typed.indexOf('--');
  const behind = end === -1 ? [] : typed.slice(end + 1);
  return behind.map((word) => word.replace(/=.*/s, '')).find((word) => isNameOf(known, word));
}

function isNameOf(known: Readonly<Record<string, Flag>>, word: string): boolean {
  return word.startsWith('--') && Object.hasOwn(known, word.slice(2));
}

function listed(items: readonly string[]): string {
  return items.length < 2 ? items.join('') : `${items.slice(0, -1).join(', ')} and ${items.at(-1)}`;
}
