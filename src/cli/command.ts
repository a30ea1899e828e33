import type { Arguments } from './arguments.ts';
import type { Terminal } from './terminal.ts';

/** `coterie --help` documents the exit codes. The lab's commands call 1 `violated`, and 3 `cutShort`. */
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

/** Errors have these exit codes by their `code`; any other has `EXIT.failed`. */
export const EXIT_OF: ReadonlyMap<string, ExitCode> = new Map<string, ExitCode>([
  ['wrongUse', EXIT.wrongUse],
  ['invalidArgument', EXIT.wrongUse],
  ['unknownOutcome', EXIT.unknownOutcome],
  ['deadline', EXIT.unknownOutcome],
  ['cancelled', EXIT.unknownOutcome],
  ['overloaded', EXIT.overloaded],
  ['serverError', EXIT.serverError],
  ['rejected', EXIT.refused],
  ['unreachable', EXIT.unreachable],
]);

export interface Flag {
  /** Names its value in the help; a flag without one is a switch. */
  readonly value?: string;
  readonly help: string;
  readonly isSetting?: boolean;
}

/**
 * Lets flags come from the environment and from a file too (settings.ts). Flags that say what one command is to do are no
 * settings: a forgotten variable must not turn `del` into `del --prefix`.
 */
export function settings(flags: Readonly<Record<string, Flag>>): Readonly<Record<string, Flag>> {
  const config = { value: 'FILE', help: "read settings from this JSON file (see 'coterie --help')" };
  return Object.fromEntries(
    Object.entries({ ...flags, config }).map(([name, flag]) => [name, { ...flag, isSetting: true }]),
  );
}

export interface Command {
  /** Is the name as it is typed: `put`, `member list`. */
  readonly name: string;
  readonly summary: string;
  /** Names the arguments, which are all required. */
  readonly arguments: readonly string[];
  /** Names the further arguments, of which any number may be given. */
  readonly more?: string;
  /** Names a command line that is required behind `--`, and passed on as it is. */
  readonly rest?: string;
  readonly flags: Readonly<Record<string, Flag>>;
  /** `--help` shows it below the flags: an example that works when pasted, and more. `$0` stands for the program. */
  readonly notes: string;
  /** Resolves with an exit code: one of ours, or that of a program which the command ran. */
  run(given: Arguments, terminal: Terminal): Promise<number>;
}

/** The command line was used wrongly: the exit code is 2. */
export class UsageError extends Error {
  override readonly name = 'UsageError';
  readonly code = 'wrongUse';
}

/** A command failed, and the one-line message says everything: the exit code is 1. */
export class CommandFailure extends Error {
  override readonly name = 'CommandFailure';
  readonly code = 'failed';
}
