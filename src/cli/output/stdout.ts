/** Writes to this process's stdout, and turns each failure into an `OutputError`. */
import { fstatSync, writeFileSync } from 'node:fs';
import { errorMessage } from '../../kernel/realms.ts';

const STDOUT = 1;
/** Error codes of a write after the reader has closed its end: on a pipe, on a socket, and on Windows. */
const CLOSED_CODES: readonly unknown[] = ['EPIPE', 'ECONNRESET', 'EOF'];

export class OutputError extends Error {
  override readonly name = 'OutputError';
  readonly code = 'failed';
  /** Whether the reader has closed its end, as `head` does. That does not count as a failure of the command. */
  readonly isClosedByReader: boolean;

  constructor(cause: unknown) {
    super(`cannot write to standard output: ${errorMessage(cause).replace(/, write$/, '')}`, { cause });
    this.isClosedByReader = cause instanceof Error && 'code' in cause && CLOSED_CODES.includes(cause.code);
  }
}

let isFile: boolean | undefined;

/** Resolves once the operating system has accepted the whole chunk. */
export async function writeToStdout(chunk: string | Uint8Array): Promise<void> {
  try {
    isFile ??= fstatSync(STDOUT).isFile();
    // Node's stream for a file ignores a short write, which is the first sign of a full disk.
    if (isFile) writeFileSync(STDOUT, chunk);
    else await writeToStream(chunk);
  } catch (cause) {
    throw new OutputError(cause);
  }
}

function writeToStream(chunk: string | Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => process.stdout.write(chunk, (error) => (error ? reject(error) : resolve())));
}
