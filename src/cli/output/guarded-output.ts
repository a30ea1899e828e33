/**
 * Decides what a failed write to stdout does to a command, according to its `output`:
 *
 *   | output  | The command            | Exit code after a closed pipe | After another failure      |
 *   | result  | runs to its end        | its own                       | an error, and never code 0 |
 *   | stream  | stops, as after Ctrl-C | its own, or 0                 | an error, and never code 0 |
 *   | log     | runs to its end        | its own                       | its own code               |
 *
 * The default is `result`, so that a closed pipe can neither hide a verdict nor end a change halfway.
 */
import { type Command, EXIT } from '../command.ts';
import type { Terminal } from '../terminal.ts';
import { OutputError } from './stdout.ts';

/**
 * Calls `execute` with a terminal that follows the table above, and returns the exit code.
 * @param report  prints the error of the first failed write
 */
export async function withGuardedOutput(
  { output = 'result' }: Pick<Command, 'output'>,
  terminal: Terminal,
  report: (error: OutputError) => void,
  execute: (terminal: Terminal) => Promise<number>,
): Promise<number> {
  if (output === 'log') return await execute({ ...terminal, write: (chunk) => terminal.write(chunk).catch(() => {}) });

  const stopped = Promise.withResolvers<void>();
  const closedByReader = new AbortController();
  let failure = null as OutputError | null;
  let handlesInterruption = false;

  const fail = (error: unknown): void => {
    if (!(error instanceof OutputError)) throw error;
    if (failure === null && !error.isClosedByReader) report(error);
    failure ??= error;
    if (error.isClosedByReader) closedByReader.abort(error);
    if (output === 'result') return;
    if (!handlesInterruption) throw error;
    stopped.resolve();
  };
  const code = await execute({
    ...terminal,
    closedByReader: closedByReader.signal,
    // After one failure, fail all later writes too: a successful one would leave a gap in the output.
    write: async (chunk) => (failure === null ? await terminal.write(chunk).catch(fail) : fail(failure)),
    interrupted: (more) => {
      handlesInterruption = true;
      return Promise.race([terminal.interrupted(more), stopped.promise]);
    },
  }).catch((error) => (failure !== null && error === failure ? EXIT.ok : Promise.reject(error)));
  return code === EXIT.ok && failure?.isClosedByReader === false ? EXIT.failed : code;
}
