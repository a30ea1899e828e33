/**
 * Decodes the text files that commands read. Line endings are left to the parsers, so that they stay intact in values.
 */

import { errorMessage } from '../../kernel/realms.ts';
import { type DecodedText, decodeText } from '../../runtimes/host/decode-text.ts';
import { CommandFailure, UsageError } from '../command.ts';
import { readBytes, TEXT_BYTES_MAX } from './files.ts';

type ErrorClass = typeof CommandFailure | typeof UsageError;

/** @param name  name of the file or stdin, for error messages */
export function decodeInput(bytes: Buffer, name: string, ErrorClass: ErrorClass = UsageError): DecodedText {
  try {
    return decodeText(bytes);
  } catch (cause) {
    throw new ErrorClass(`cannot read ${name}: ${errorMessage(cause)}`, { cause });
  }
}

/** Reads a text file. The caller decides what to do about bytes that are not UTF-8. */
export async function readText(
  file: string,
  what: string,
  ErrorClass: ErrorClass = UsageError,
  bytesMax: number = TEXT_BYTES_MAX,
): Promise<DecodedText> {
  return decodeInput(await readBytes(file, what, ErrorClass, bytesMax), `'${file}'`, ErrorClass);
}

/**
 * Decodes text that may be written to the store. Throws on invalid UTF-8, because guessing the encoding could corrupt
 * keys and values.
 */
export function exactText(bytes: Buffer, name: string): string {
  const { text, invalidLine } = decodeInput(bytes, name, CommandFailure);
  if (invalidLine === null) return text;
  const remedy = "save it as UTF-8, and store binary keys and values with 'put --hex'";
  throw new CommandFailure(`${name} is not UTF-8 at line ${invalidLine}: ${remedy}`);
}

/**
 * Decodes text that is analyzed but never stored. Invalid UTF-8 is read as Latin-1, with a warning. Latin-1 maps each
 * byte to its own character, so distinct values stay distinct.
 */
export function textOrLatin1(bytes: Buffer, name: string, warn: (line: string) => void): string {
  const { text, invalidLine } = decodeInput(bytes, name);
  if (invalidLine === null) return text;
  const remedy = 'if it has another encoding, save it as UTF-8';
  warn(
    `coterie: warning: ${name} is not UTF-8 at line ${invalidLine} and is read as Latin-1 (Windows-1252); ${remedy}`,
  );
  const marked = bytes.subarray(0, UTF8_MARK.length).equals(UTF8_MARK);
  // Use `stream: true`, because without it some versions of Node wrongly decode bytes 0x80 to 0x9f as control
  // characters.
  return new TextDecoder('windows-1252').decode(marked ? bytes.subarray(UTF8_MARK.length) : bytes, { stream: true });
}

const UTF8_MARK = Buffer.from('\ufeff');
