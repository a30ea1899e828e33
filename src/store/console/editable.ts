/**
 * Converts between a value and the text of a form. A browser changes every line break to CRLF and cannot carry invalid
 * UTF-8, so a `TextStyle` records how to convert the text back.
 */
import { isUtf8 } from 'node:buffer';
import { toByteString } from '../api/byte-string.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';
import { escapeBytes, unescapeBytes } from './text.ts';

/** Text with one kind of line break, or any bytes with the escapes of `escapeBytes`. */
export type TextStyle = 'lf' | 'crlf' | 'escaped';

const TEXT_BYTES_MAX = 256 << 10;
const ESCAPED_BYTES_MAX = 32 << 10;
const NEEDS_ESCAPE = /[[\p{Cc}\p{Bidi_Control}\u2028\u2029\ufeff]--[\n\t]]/v;

/** Returns null if the value is too large to edit. */
export function toEditable(value: Uint8Array): { readonly style: TextStyle; readonly text: string } | null {
  if (value.length > TEXT_BYTES_MAX) return null;
  if (isUtf8(value)) {
    const whole = Buffer.from(value).toString();
    const style = whole.includes('\r\n') && !/(?<!\r)\n/.test(whole) ? 'crlf' : 'lf';
    const text = style === 'crlf' ? whole.replaceAll('\r\n', '\n') : whole;
    if (!NEEDS_ESCAPE.test(text)) return { style, text };
  }
  if (value.length > ESCAPED_BYTES_MAX) return null;
  const lines = toByteString(value).split('\n');
  return { style: 'escaped', text: lines.map((line) => escapeBytes(Buffer.from(line, 'latin1'))).join('\n') };
}

export function fromEditable(text: string, style: TextStyle): Uint8Array {
  if (style === 'escaped') return unescapeBytes(text);
  return Buffer.from(style === 'crlf' ? text.replaceAll('\n', '\r\n') : text);
}

export function parseStyle(given: string): TextStyle {
  if (given === 'lf' || given === 'crlf' || given === 'escaped') return given;
  throw new InvalidArgumentError(`"style" must be lf, crlf or escaped: got "${given.slice(0, 40)}"`);
}
