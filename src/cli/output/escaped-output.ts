import { isUtf8 } from 'node:buffer';
import { printable, printableLines } from '../../kernel/text/printable.ts';
import type { Terminal } from '../terminal.ts';

/**
 * Wraps a terminal so that control characters in text are escaped.
 *
 * Text for stdout keeps its newlines and tabs, so commands must still call `printable` on names that they put inside a
 * line. Byte arrays, which come from `dataLine`, pass through unchanged.
 */
export function withEscapedOutput(terminal: Terminal): Terminal {
  return {
    ...terminal,
    write: (chunk) => terminal.write(typeof chunk === 'string' ? printableLines(chunk) : chunk),
    warn: (line) => terminal.warn(printable(line)),
    progress: (line) => terminal.progress(line === null ? null : printable(line)),
  };
}

const TAB = Buffer.from('\t');
const NEWLINE = Buffer.from('\n');

/** Joins keys and values with tabs into a line: byte for byte for a pipe or a file, and escaped for a terminal. */
export function dataLine({ isTty }: Terminal, fields: readonly Uint8Array[]): Uint8Array | string {
  if (isTty) return `${fields.map((field) => printable(displayed(field))).join('\t')}\n`;
  return Buffer.concat([...fields.flatMap((field, index) => (index === 0 ? [field] : [TAB, field])), NEWLINE]);
}

/** Like `dataLine`, for a value that is the command's whole output: on a terminal it keeps its newlines and tabs. */
export function valueLine({ isTty }: Terminal, value: Uint8Array): Uint8Array | string {
  return isTty ? `${printableLines(displayed(value))}\n` : Buffer.concat([value, NEWLINE]);
}

export function toHex(bytes: Uint8Array): Uint8Array {
  return Buffer.from(Buffer.from(bytes).toString('hex'));
}

function displayed(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes);
  if (isUtf8(buffer)) return buffer.toString();
  return buffer.toString('latin1').replace(/[\x80-\xff]/g, (byte) => `\\x${byte.charCodeAt(0).toString(16)}`);
}
