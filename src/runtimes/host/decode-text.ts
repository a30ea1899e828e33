import { isUtf8 } from 'node:buffer';
import { detectEncoding, splitLines, type TextEncoding, withoutByteOrderMark } from '../../kernel/text/text-file.ts';
import { describePacking } from './packed-file.ts';

export const MIXED_UTF16 = 'it starts as UTF-16 but is truncated or mixes encodings: save it as UTF-8';

export interface DecodedText {
  /** The text without its byte order mark. Line ends are unchanged. Bytes that are not UTF-8 became U+FFFD. */
  readonly text: string;
  /** First line with bytes that are not UTF-8, or null if nothing was replaced. */
  readonly invalidLine: number | null;
}

/**
 * Decodes a text file in UTF-8 or UTF-16.
 * @throws RangeError for a compressed file, an archive, UTF-32 and malformed UTF-16. The caller adds the name of the file.
 */
export function decodeText(bytes: Buffer): DecodedText {
  const encoding = readableEncoding(bytes);
  if (encoding === 'utf-8') {
    return { text: withoutByteOrderMark(bytes.toString()), invalidLine: isUtf8(bytes) ? null : invalidLineOf(bytes) };
  }
  try {
    return { text: new TextDecoder(encoding, { fatal: true }).decode(bytes), invalidLine: null };
  } catch (cause) {
    throw new RangeError(MIXED_UTF16, { cause });
  }
}

/**
 * Detects the encoding from the start of a file.
 * @throws RangeError for a compressed file, an archive and UTF-32
 */
export function readableEncoding(start: Buffer): Exclude<TextEncoding, 'utf-32'> {
  const packing = describePacking(start);
  if (packing !== null) throw new RangeError(`it ${packing}`);
  const encoding = detectEncoding(start);
  if (encoding === 'utf-32') throw new RangeError('the encoding is UTF-32: save it as UTF-8');
  return encoding;
}

function invalidLineOf(bytes: Buffer): number {
  return 1 + splitLines(bytes.toString('latin1')).findIndex((line) => !isUtf8(Buffer.from(line, 'latin1')));
}
