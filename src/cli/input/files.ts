import { constants } from 'node:buffer';
import { writeFile } from 'node:fs/promises';
import { readLimited } from '../../runtimes/host/read-limited.ts';
import { CommandFailure, UsageError } from '../command.ts';

/** Maximum size of a history, a trace or stdin. Each is read into one string, and this is Node's limit for strings. */
export const TEXT_BYTES_MAX: number = constants.MAX_STRING_LENGTH;
/** Maximum size of a hand-written file: a scenario, a question, a config file or a transaction. */
export const SCRIPT_BYTES_MAX: number = 10 * 2 ** 20;

/** @param ErrorClass  the error class to throw if the file cannot be read, which determines the exit code */
export function readBytes(
  file: string,
  what: string,
  ErrorClass: typeof CommandFailure | typeof UsageError = UsageError,
  bytesMax: number = TEXT_BYTES_MAX,
): Promise<Buffer> {
  return readLimited(file, bytesMax).catch((cause: Error) => {
    // Add the path unless the message already has it. Node's errors include the path for a failed open, but not for a
    // failed read.
    const path = `${what}${cause.message}`.includes(file) ? '' : ` '${file}'`;
    throw new ErrorClass(`cannot read ${what}: ${cause.message}${path}`, { cause });
  });
}

export async function saveText(file: string, what: string, text: string): Promise<void> {
  await writeFile(file, text).catch((cause: Error) => {
    throw new CommandFailure(`cannot save ${what}: ${cause.message}`, { cause });
  });
}
