import { readFile, writeFile } from 'node:fs/promises';
import { CommandFailure, UsageError } from './command.ts';

/** @param Refusal  says whether a file that cannot be read is wrong use of the command line */
export function readBytes(
  file: string,
  what: string,
  Refusal: typeof CommandFailure | typeof UsageError = UsageError,
): Promise<Buffer> {
  return readFile(file).catch((cause: Error) => {
    throw new Refusal(`cannot read ${what}: ${cause.message}`, { cause });
  });
}

export async function saveText(file: string, what: string, text: string): Promise<void> {
  await writeFile(file, text).catch((cause: Error) => {
    throw new CommandFailure(`cannot save ${what}: ${cause.message}`, { cause });
  });
}

/** A member records below its data directory under this name, unless it is told where. */
export const RECORDING = 'recording';
