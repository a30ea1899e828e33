import { readFileSync } from 'node:fs';
import { blameNestedValue } from '../kernel/data/nesting.ts';
import { errorMessage } from '../kernel/realms.ts';
import { VERSION } from '../kernel/version.ts';
import { quotedCommand } from '../runtimes/host/shell/words.ts';
import type { ErrorCode, PurgeError } from '../store/client/kv/errors.ts';
import { Arguments, parse } from './arguments.ts';
import { type Command, CommandFailure, EXIT, EXIT_OF, type ExitCode, UsageError } from './command.ts';
import { allCommands, allSections, commandsOf } from './commands/index.ts';
import { checkDirectoryFlag, takesDirectory } from './flags/directory.ts';
import { refusingNamespace } from './flags/namespace.ts';
import { commandHelp, groupHelp, overview } from './help.ts';
import { withoutCarriageReturns } from './input/environment.ts';
import { didYouMean } from './output/did-you-mean.ts';
import { withEscapedOutput } from './output/escaped-output.ts';
import { withGuardedOutput } from './output/guarded-output.ts';
import { OutputError } from './output/stdout.ts';
import { SuggestedCommands } from './output/suggestions.ts';
import { describeFrames, userFrames } from './output/thrown.ts';
import { runWithSettings } from './settings.ts';
import { type Terminal, warnLines } from './terminal.ts';
import { parseBoolean } from './values/boolean.ts';

/** Matches flags that only etcd has, to detect a command line meant for etcd. */
const ETCD_FLAG = /^--?(data-dir|config-file|listen-|initial-|advertise-client-urls)/;

/** Runs a command line and returns its exit code. Errors are printed as one line on stderr, except for a compiler's output. */
export async function run(typed: readonly string[], unescaped: Terminal): Promise<number> {
  const escaped = withEscapedOutput(unescaped);
  const terminal = { ...escaped, env: withoutCarriageReturns(escaped) };
  /** The parsed arguments if the command connects to a store, or else null. */
  let client: Arguments | null = null;
  let isExecuting = false;
  const report = (error: unknown, message: string): void => {
    const frames = userFrames(error);
    const prefix = message.startsWith('coterie: ') ? '' : 'coterie: '; // a member's error may already have the prefix
    if (!asksForJson(typed)) warnLines(terminal, `${prefix}${message}\n${describeFrames(frames)}`);
    else {
      const failures = codeOf(error) === 'purgeFailed' ? (error as PurgeError).failures : undefined;
      terminal.warn(JSON.stringify({ code: codeOf(error), message, failures, ...(frames.length > 0 && { frames }) }));
    }
  };
  try {
    return await dispatch(typed, terminal, (command, given) => {
      isExecuting = true;
      if ('endpoints' in command.flags) client = given;
      if (takesDirectory(command)) checkDirectoryFlag(given);
      const reportOutput = (error: OutputError): void => report(error, describeLostOutput(command, error));
      return withGuardedOutput(command, terminal, reportOutput, (guarded) => runWithSettings(command, given, guarded));
    });
  } catch (thrown) {
    const error = client === null ? thrown : blameNestedValue(thrown);
    // A closed pipe is not an error for the help, as in `coterie --help | head`.
    if (!isExecuting && error instanceof OutputError && error.isClosedByReader) return EXIT.ok;
    const isVerbatim = error instanceof Error && 'isVerbatim' in error;
    report(error, isVerbatim ? error.message : oneLine(error, client));
    return EXIT_OF.get(codeOf(error)) ?? EXIT.failed;
  }
}

/**
 * Describes a failed write to stdout. It says that any change still takes effect, so that a script does not assume that
 * a retry is safe.
 */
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
    if (typed.length > 1) throw new UsageError('--version takes no arguments and no flags');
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

/** Returns the top-level help. Generating it loads every command, so the built package reads it from a file. */
async function overviewText(): Promise<string> {
  if (import.meta.url.endsWith('.ts')) return overview(await allSections());
  return readFileSync(new URL('./overview.txt', import.meta.url), 'utf8');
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
    const [flag] = first.split('='); // print only the flag's name, because its value may be a key or a password
    throw new UsageError(`flags must follow the command: got '${flag}'; ${hint}`);
  }
  throw await unknownCommand(first, second, commands);
}

/**
 * Builds the error for an unknown command, with a suggestion.
 *
 * @param group  the commands that start with `first`
 */
async function unknownCommand(first: string, second: string, group: readonly Command[]): Promise<UsageError> {
  if (group.length === 0) {
    const names = (await allCommands()).map(({ name }) => name.split(' ')[0] ?? name);
    const hint = didYouMean(first, names, (name) => `'${name}'`) ?? "see 'coterie --help'";
    return new UsageError(`unknown command '${first}': ${hint}`);
  }
  const names = group.flatMap(({ name }) => name.split(' ').slice(1));
  const hint = didYouMean(second, names, (name) => `'${first} ${name}'`) ?? `see 'coterie ${first} --help'`;
  return new UsageError(`unknown command '${first} ${second}': ${hint}`);
}

function oneLine(error: unknown, client: Arguments | null): string {
  const message = errorMessage(error);
  const hint =
    error instanceof CommandFailure ? null : adviceFor(codeOf(error), client ?? new Arguments([], new Map()));
  const whole = hint === null ? message : `${message}: ${hint}`;
  return whole.replaceAll(/\s*\n\s*/g, ' ');
}

/** Returns advice for errors that keep etcd's exact messages, which do not say what to do. */
function adviceFor(code: string, given: Arguments): string | null {
  const suggest = (words: string): string => quotedCommand(new SuggestedCommands(given).onStore(words));
  const isDirectory = given.isTyped('data'); // 'status' and 'alarm' do not accept --data
  const advice: ReadonlyMap<string, string> = new Map<ErrorCode, string>([
    ['noUser', 'authentication is enabled; pass --user NAME'],
    [
      'permissionDenied',
      `check the user's permissions with ${suggest('user get NAME')} and ${suggest('role get ROLE')}`,
    ],
    ['noRootUser', `first run ${suggest('user add root')}`],
    ['noRootRole', `first run ${suggest('user grant root root')}`],
    ['rootNeeded', 'the root user must keep the root role while authentication is enabled'],
    ['compacted', 'use a later revision'],
    ['futureRevision', isDirectory ? 'use an earlier revision' : `${suggest('status')} shows the current revision`],
    ['duplicateKey', 'a transaction may write each key only once'],
    ['tooManyOperations', 'split the transaction'],
    ['requestTooLarge', 'split the request, or store smaller values'],
    [
      'noSpace',
      isDirectory
        ? `after the deletes, run ${suggest('compact --all')}`
        : `${suggest('status')} shows the cause and the commands to run`,
    ],
    ['damagedRow', 'write the key again, or restore the data directory from a backup'],
  ]);
  return advice.get(code) ?? null;
}
