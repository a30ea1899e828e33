import { readFileSync } from 'node:fs';
import { blameNestedValue } from '../kernel/data/nesting.ts';
import { errorMessage } from '../kernel/realms.ts';
import { VERSION } from '../kernel/version.ts';
import { quotedCommand } from '../runtimes/host/shell/words.ts';
import type { ErrorCode } from '../store/client/kv/errors.ts';
import { type Arguments, parse } from './arguments.ts';
import { type Command, CommandFailure, EXIT, EXIT_OF, type ExitCode, UsageError } from './command.ts';
import { allSections, commandsOf } from './commands/index.ts';
import { checkDirectoryFlag, takesDirectory } from './flags/directory.ts';
import { refusingNamespace } from './flags/namespace.ts';
import { commandHelp, groupHelp, overview } from './help.ts';
import { withoutCarriageReturns } from './input/environment.ts';
import { withEscapedOutput } from './output/escaped-output.ts';
import { withGuardedOutput } from './output/guarded-output.ts';
import { OutputError } from './output/stdout.ts';
import { SuggestedCommands } from './output/suggestions.ts';
import { describeFrames, userFrames } from './output/thrown.ts';
import { resolveDocPaths, withProgramName } from './program-name.ts';
import { runWithSettings } from './settings.ts';
import { type Terminal, warnLines } from './terminal.ts';
import { unknownCommand } from './unknown-command.ts';
import { parseBoolean } from './values/boolean.ts';

/** Matches the flags that show a command line to be etcd's. */
const ETCD_FLAG = /^--?(data-dir|config-file|listen-|initial-|advertise-client-urls)/;

/** Runs a command line and returns its exit code. Errors are printed as one line on stderr, except for a compiler's output. */
export async function run(typed: readonly string[], unescaped: Terminal): Promise<number> {
  const escaped = withEscapedOutput(unescaped);
  const terminal = { ...escaped, env: withoutCarriageReturns(escaped) };
  /**
   * Adds the user's connection flags to the commands that error messages suggest. Null unless the command connects to a
   * store.
   */
  let suggest: SuggestedCommands | null = null;
  let hints = HINTS;
  let isExecuting = false;
  const report = (error: unknown, message: string): void => {
    const frames = userFrames(error);
    if (!asksForJson(typed))
      warnLines(terminal, `coterie: ${message.replace(/^coterie: /, '')}\n${describeFrames(frames)}`);
    else terminal.warn(JSON.stringify({ code: codeOf(error), message, ...(frames.length > 0 && { frames }) }));
  };
  try {
    return await dispatch(typed, terminal, (command, given) => {
      isExecuting = true;
      if (connectsToStore(command)) suggest = new SuggestedCommands(given);
      if (takesDirectory(command) && given.has('data')) {
        checkDirectoryFlag(given);
        hints = DIRECTORY_HINTS;
      }
      const reportOutput = (error: OutputError): void => report(error, describeLostOutput(command, error));
      return withGuardedOutput(command, terminal, reportOutput, (guarded) => runWithSettings(command, given, guarded));
    });
  } catch (thrown) {
    const error = suggest === null ? thrown : blameNestedValue(thrown);
    if (!isExecuting && error instanceof OutputError && error.isClosedByReader) return EXIT.ok; // the help, under `head`
    const isVerbatim = error instanceof Error && 'isVerbatim' in error;
    const message = isVerbatim
      ? error.message
      : resolveDocPaths(await completeCommands(oneLine(error, hints), suggest));
    report(error, message);
    return EXIT_OF.get(codeOf(error)) ?? EXIT.failed;
  }
}

/** A script must not take the error for a sign that it can safely run the command again. */
function describeLostOutput({ output = 'result' }: Command, { message }: OutputError): string {
  return output === 'result' ? `${message}. Only the output is lost: any change still takes effect` : message;
}

function asksForJson(typed: readonly string[]): boolean {
  const end = typed.indexOf('--');
  return (end === -1 ? typed : typed.slice(0, end)).some(
    (word) => word === '--json' || (word.startsWith('--json=') && parseBoolean(word.slice('--json='.length))),
  );
}

/** Returns the `code` for JSON errors: a client `ErrorCode`, the code of a CLI error, or a system error code. */
function codeOf(error: unknown): string {
  return error instanceof Error && 'code' in error && typeof error.code === 'string' ? error.code : 'failed';
}

async function dispatch(
  typed: readonly string[],
  terminal: Terminal,
  execute: (command: Command, given: Arguments) => Promise<number>,
): Promise<number> {
  const [first, second = '-'] = typed;
  checkText(typed);
  if (first === undefined) throw new UsageError("missing command: try 'coterie up' or 'coterie --help'");
  if (first === '--version') {
    await terminal.write(`coterie ${VERSION}\n`);
    return EXIT.ok;
  }
  if (first === '--help' || first === '-h' || first === 'help') {
    const about = typed.slice(1).filter((word) => !word.startsWith('-'));
    await terminal.write(first === 'help' && about.length > 0 ? await helpAbout(about) : await overviewText());
    return EXIT.ok;
  }
  if (isGroup(await commandsOf(first)) && second.startsWith('-')) return runGroup(first, typed, terminal);
  const found = await find(typed);
  const command = refusingNamespace(found);
  const given = parse(command, typed.slice(command.name.split(' ').length));
  if (given.has('help')) {
    await terminal.write(commandHelp(found));
    return EXIT.ok;
  }
  return execute(command, given);
}

/** Composing the overview loads every command, so the build saves it as a file. */
async function overviewText(): Promise<string> {
  if (import.meta.url.endsWith('.ts')) return overview(await allSections());
  return withProgramName(readFileSync(new URL('./overview.txt', import.meta.url), 'utf8'));
}

async function helpAbout(about: readonly string[]): Promise<string> {
  const [first = ''] = about;
  const commands = await commandsOf(first);
  return about.length === 1 && isGroup(commands) ? groupHelp(first, commands) : commandHelp(await find(about));
}

/**
 * Handles a command such as `lease` that was given without a subcommand, by listing its subcommands. This is a usage
 * error unless `--help` was given.
 */
async function runGroup(name: string, typed: readonly string[], terminal: Terminal): Promise<ExitCode> {
  const help = groupHelp(name, await commandsOf(name));
  if (typed.includes('--help') || typed.includes('-h')) {
    await terminal.write(help);
    return EXIT.ok;
  }
  const message = `${name} needs a subcommand: see 'coterie ${name} --help'`;
  if (asksForJson(typed)) throw new UsageError(message);
  warnLines(terminal, `coterie: ${name} needs a subcommand\n\n${help}`);
  return EXIT.wrongUse;
}

/** Returns whether these are all subcommands, such as `lease grant` and `lease list`. */
function isGroup(commands: readonly Command[]): boolean {
  return commands.length > 0 && commands.every(({ name }) => name.includes(' '));
}

/**
 * Rejects arguments that are not UTF-8. Node replaces invalid bytes with U+FFFD, which would corrupt keys and values.
 */
function checkText(typed: readonly string[]): void {
  const wrong = typed.find((word) => word.includes('\ufffd'));
  if (wrong === undefined) return;
  throw new UsageError(`'${wrong}' is not valid UTF-8: pass binary keys and values in hexadecimal, with --hex`);
}

async function find(typed: readonly string[]): Promise<Command> {
  const [first = '', second = ''] = typed;
  const commands = await commandsOf(first);
  const wanted = commands.length === 1 || /^(-|$)/.test(second) ? first : `${first} ${second}`;
  const found = commands.find(({ name }) => name === wanted);
  if (found !== undefined) return found;
  if (first.startsWith('-')) {
    const isForEtcd = typed.some((word) => ETCD_FLAG.test(word));
    const hint = isForEtcd ? "for etcd's flags, run 'coterie etcd'" : "see 'coterie --help'";
    const [flag] = first.split('='); // its value may be a key or a password
    throw new UsageError(`flags must follow the command: got '${flag}'; ${hint}`);
  }
  throw await unknownCommand(first, second);
}

function oneLine(error: unknown, hints: ReadonlyMap<string, string>): string {
  const message = errorMessage(error);
  const hint = error instanceof CommandFailure ? undefined : hints.get(codeOf(error));
  const whole = hint === undefined ? message : `${message}: ${hint}`;
  return whole.replaceAll(/\s*\n\s*/g, ' ');
}

/**
 * Matches a quoted `coterie …` command in an error message, so that it can be rewritten. The library code that wrote
 * the message does not know how this program was started, or with which flags. A word of the command may have its own
 * quotes.
 */
const SUGGESTED_COMMAND = /'(?:npx )?coterie ((?:\\'|(?<= |\\')'[^']*'|[^'])+)'/g;
/** Matches a suggested command that needs no store, or names its own. */
const NEEDS_NO_FLAGS = /--(?:help|endpoints)|^backup .*--from/;

/** Makes the commands in a message work as printed, by adding the program's real name and the user's connection flags. */
async function completeCommands(message: string, suggest: SuggestedCommands | null): Promise<string> {
  const completed = new Map<string, string>();
  for (const [, words = ''] of message.matchAll(SUGGESTED_COMMAND)) {
    const commands = await commandsOf(words.replace(/ .*/, ''));
    if (suggest === null || !commands.some(connectsToStore) || NEEDS_NO_FLAGS.test(words)) continue;
    completed.set(words, quotedCommand(withAcceptedFlags(words, commands, suggest)));
  }
  return withProgramName(
    message.replaceAll(SUGGESTED_COMMAND, (quoted, words: string) => completed.get(words) ?? quoted),
  );
}

function withAcceptedFlags(words: string, commands: readonly Command[], suggest: SuggestedCommands): string {
  if (commands.some(({ flags }) => 'namespace' in flags)) return suggest.inNamespace(words);
  return commands.some(takesDirectory) ? suggest.onStore(words) : suggest.client(words);
}

function connectsToStore({ flags }: Command): boolean {
  return 'endpoints' in flags;
}

/** Advice by error code. These errors keep etcd's exact texts, which do not say what to do. */
const HINTS: ReadonlyMap<string, string> = new Map<ErrorCode, string>([
  ['noUser', 'authentication is enabled; pass --user NAME'],
  ['permissionDenied', "check the user's permissions with 'coterie user get NAME' and 'coterie role get ROLE'"],
  ['noRootUser', "first run 'coterie user add root'"],
  ['noRootRole', "first run 'coterie user grant root root'"],
  ['rootNeeded', 'the root user must keep the root role while authentication is enabled'],
  ['compacted', 'use a later revision, or omit it to read the latest'],
  ['futureRevision', "'coterie status' shows the current revision"],
  ['duplicateKey', 'a transaction may write each key only once'],
  ['tooManyOperations', 'split the transaction'],
  ['requestTooLarge', 'split the request, or store smaller values'],
  [
    'noSpace',
    "the quota or the disk is full: delete keys, run 'coterie compact REVISION', and then 'coterie alarm disarm'",
  ],
  ['damagedRow', 'write the key again, or restore the data directory from a backup'],
]);

/** Replaces the advice that names a command which cannot take `--data`. */
const DIRECTORY_HINTS: ReadonlyMap<string, string> = new Map([
  ...HINTS,
  ['futureRevision', 'use an earlier revision'],
  ['noSpace', "free some disk space, or delete keys and run 'coterie compact REVISION'"],
]);
