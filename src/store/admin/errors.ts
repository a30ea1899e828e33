import { printable } from '../../kernel/text/printable.ts';

const KEY_BYTES_SHOWN = 200;

/** An administrative operation failed for an expected reason, which the message explains. */
export class AdminError extends Error {
  override readonly name = 'AdminError';
  readonly code = 'failed';
}

/** Formats the start of a key for an error message. */
export function quoteKey(key: Uint8Array): string {
  return `"${printable(Buffer.from(key.subarray(0, KEY_BYTES_SHOWN)).toString())}"`;
}
