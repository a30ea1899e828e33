import { printable } from '../../kernel/text/printable.ts';
import { withoutIndexedValues } from '../api/index-keys.ts';

const KEY_BYTES_SHOWN = 200;

/** An administrative operation failed for an expected reason, which the message explains. */
export class AdminError extends Error {
  override readonly name = 'AdminError';
  readonly code = 'failed';
}

/** Formats the start of a key for an error message. */
export function quoteKey(key: Uint8Array): string {
  const start = Buffer.from(key.subarray(0, KEY_BYTES_SHOWN)).toString();
  return `"${printable(withoutIndexedValues(start))}"`;
}
