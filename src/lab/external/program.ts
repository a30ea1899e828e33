import { printable } from '../../kernel/text/printable.ts';

/** A program that implements nodes with the line protocol of `docs/reference/line-protocol.md`. */
export interface Program {
  /**
   * Sends one event and waits for the reply. Both are JSON text without the line ending.
   * @throws ProgramError
   */
  call(line: string): string;
}

/**
 * How a program failed.
 * - `spawn`: it could not be started.
 * - `exited`: it ended instead of replying.
 * - `timeout`: it did not reply in time.
 * - `flood`: its output or its number of effects exceeded a limit.
 * - `garbage`: it printed something other than one line of JSON.
 * - `invalidReply`: its reply is JSON, but breaks the protocol.
 * - `threw`: it replied with `error`.
 * - `nondeterministic`: it gave different replies to the same event.
 */
export type ProgramErrorCode =
  'spawn' | 'exited' | 'timeout' | 'flood' | 'garbage' | 'invalidReply' | 'threw' | 'nondeterministic';

/** The program of an external node failed in a step. */
export class ProgramError extends Error {
  override readonly name = 'ProgramError';
  readonly code: ProgramErrorCode;

  constructor(code: ProgramErrorCode, message: string) {
    super(message);
    this.code = code;
  }
}

export const LOG_TO_STDERR = 'stdout must carry exactly one reply per event, so print everything else to stderr';

const EXCERPT_LENGTH_MAX = 200;

/** Returns the start of a program's output, safe to show inside a line. */
export function excerpt(text: string): string {
  return printable(text.length > EXCERPT_LENGTH_MAX ? `${text.slice(0, EXCERPT_LENGTH_MAX)}…` : text);
}
