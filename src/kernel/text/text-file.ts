/** Encodings and line ends of text files, as editors and shells on Windows, macOS and Linux save them. */

export type TextEncoding = 'utf-8' | 'utf-16le' | 'utf-16be' | 'utf-32';

/** Number of leading bytes that are examined in a file without a byte order mark. */
const SAMPLE_BYTES = 1_024;

/**
 * Detects the encoding from the byte order mark. Without a mark, UTF-16 is recognized by the zero byte in each of its
 * ASCII characters.
 */
export function detectEncoding(bytes: Uint8Array): TextEncoding {
  const startsWith = (...mark: readonly number[]): boolean => mark.every((byte, index) => bytes[index] === byte);
  if (startsWith(0xff, 0xfe, 0, 0) || startsWith(0, 0, 0xfe, 0xff)) return 'utf-32';
  if (startsWith(0xff, 0xfe)) return 'utf-16le';
  if (startsWith(0xfe, 0xff)) return 'utf-16be';
  const units = Math.floor(Math.min(bytes.length, SAMPLE_BYTES) / 2);
  let littleEndian = 0;
  let bigEndian = 0;
  for (let at = 0; at < 2 * units; at += 2) {
    if (bytes[at] !== 0 && bytes[at + 1] === 0) littleEndian += 1;
    if (bytes[at] === 0 && bytes[at + 1] !== 0) bigEndian += 1;
  }
  if (littleEndian > units / 2) return 'utf-16le';
  return bigEndian > units / 2 ? 'utf-16be' : 'utf-8';
}

/** Splits text at LF, CRLF and CR. */
export function splitLines(text: string): string[] {
  return text.split(/\r\n?|\n/);
}

export function withoutByteOrderMark(text: string): string {
  return text.startsWith('\ufeff') ? text.slice(1) : text;
}
