/**
 * Decodes the text files that commands read. Line endings are left to the parsers, so that they stay intact in values.
 */

import { decodeText, NOT_UTF8 } from '../../runtimes/host/decode-text.ts';
import { CommandFailure, UsageError } from '../command.ts';
import { readBytes, TEXT_BYTES_MAX } from './files.ts';

type ErrorClass = typeof CommandFailure | typeof UsageError;

/**
 * Decodes UTF-8, and throws on invalid input.
 *
 * @param name  name of the file or stdin, for error messages
 */
export function exactText(bytes: Buffer, name: string, ErrorClass: ErrorClass = CommandFailure): string {
  const text = decodeText(bytes);
  if (text === null) throw new ErrorClass(`cannot read ${name}: ${NOT_UTF8}`);
  return text;
}

export async function readText(
  file: string,
  what: string,
  ErrorClass: ErrorClass = UsageError,
  bytesMax: number = TEXT_BYTES_MAX,
): Promise<string> {
  return exactText(await readBytes(file, what, ErrorClass, bytesMax), `'${file}'`, ErrorClass);
}
