import type { Arguments } from './arguments.ts';
import type { Terminal } from './terminal.ts';

/**
 * Exit codes, as documented by `coterie --help`. The testing commands, such as `check` and `sim`, reuse two codes:
 * `violated` (1) means that a property failed, and `cutShort` (3) that the search stopped before it was complete.
 */
export const EXIT = {
  ok: 0,
  failed: 1,
  violated: 1,
  wrongUse: 2,
  unknownOutcome: 3,
  cutShort: 3,
  noSuchKey: 4,
  overloaded: 5,
  serverError: 6,
  refused: 7,
  unreachable: 8,
} as const;
export type ExitCode = (typeof EXIT)[keyof typeof EXIT];

/** Exit codes by error `code`. Any other error exits with `EXIT.failed`. */
export const EXIT_OF: ReadonlyMap<string, ExitCode> = new Map<string, ExitCode>([
  ['wrongUse', EXIT.wrongUse],
  ['invalidArgument', EXIT.wrongUse],
  ['nondeterministic', EXIT.wrongUse],
  ['unknownOutcome', EXIT.unknownOutcome],
  ['deadline', EXIT.unknownOutcome],
  ['cancelled', EXIT.unknownOutcome],
  ['jobNotFound', EXIT.noSuchKey],
  ['cronNotFound', EXIT.noSuchKey],
  ['overloaded', EXIT.overloaded],
  ['serverError', EXIT.serverError],
  ['rejected', EXIT.refused],
  ['unreachable', EXIT.unreachable],
]);

export interface Flag {
  /** Placeholder for the flag's value in the help. Absent for boolean flags. */
  readonly value?: string;
  /** A letter that stands for the flag after a single dash. */
  readonly short?: string;
  readonly help: string;
  readonly isSetting?: boolean;
  /** Whether the flag may be given several times. Its values are then joined with commas. */
  readonly isRepeatable?: boolean;
  /**
   * Whether the flag is left out of the help. Such a flag is parsed only so that the command can reject it with a
   * reason.
   */
  readonly isHidden?: boolean;
  /** Whether the empty string is a meaningful value. Otherwise it is refused, because it may be an unset variable. */
  readonly mayBeEmpty?: boolean;
  /** The flags that contradict this one, or that it would leave without effect. Only the command line is checked. */
  readonly excludes?: readonly string[];
  /** A flag without which this one has no effect. */
  readonly requires?: string;
  /**
   * Set if the flag replaces the command's last argument. The text states its purpose, such as `to delete every key`.
   */
  readonly replacesArgument?: string;
}

/**
 * Marks flags as settings, which may also come from the environment or a config file (see settings.ts), and adds
 * `--config`. Flags that change what a command does must not be settings: a forgotten variable must not turn `del` into
 * `del --prefix`.
 */
export function settings(flags: Readonly<Record<string, Flag>>): Readonly<Record<string, Flag>> {
  const config = { value: 'FILE', help: 'Read settings from this JSON file' };
  return Object.fromEntries(
    Object.entries({ ...flags, config }).map(([name, flag]) => [name, { ...flag, isSetting: true }]),
  );
}

export interface Command {
  /** Full name, such as `put` or `member list`. */
  readonly name: string;
  readonly summary: string;
  /** Placeholders for the required arguments. */
  readonly arguments: readonly string[];
  /** Placeholder for one further argument that may be left out. */
  readonly optional?: string;
  /** The arguments for which the empty string is meaningful. Any other is refused, because it may be an unset variable. */
  readonly mayBeEmpty?: readonly string[];
  /** Name that the help shows for optional trailing arguments. If set, the command accepts any number of them. */
  readonly more?: string;
  /**
   * Name that the help shows for the program to run after `--`. If set, that program is required, and it and its
   * arguments are passed on unparsed.
   */
  readonly rest?: string;
  readonly flags: Readonly<Record<string, Flag>>;
  /** If true, the command parses its own flags, and finds all words after its name in `Arguments.rest`. */
  readonly hasOwnSyntax?: boolean;
  /**
   * Kind of output on stdout, which decides how a failed write is handled (see output/guarded-output.ts). A `stream`
   * may be long or endless, and reports no success or failure. A `log` is a server's log. Default: `result`.
   */
  readonly output?: 'result' | 'stream' | 'log';
  /** Text that `--help` prints below the flags, with an example that works when pasted. `$0` stands for the program. */
  readonly notes: string;
  /** Returns the exit code: one of `EXIT`, or that of a program that the command ran. */
  run(given: Arguments, terminal: Terminal): Promise<number>;
}

/** Invalid arguments or flags. The exit code is 2. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
  readonly code = 'wrongUse';
}

/** An expected failure, fully described by its one-line message. The exit code is 1. */
export class CommandFailure extends Error {
  override readonly name = 'CommandFailure';
  readonly code = 'failed';
}
