import { isUtf8 } from 'node:buffer';
import { withoutIndexedValues } from '../index-keys.ts';

const KEY_LENGTH_MAX = 48;

/**
 * Quotes and shortens a key, and cuts off indexed values. Control characters are escaped, so that a key cannot inject
 * terminal commands.
 */
export function describeKey(key: string): string {
  const bytes = Buffer.from(key, 'latin1');
  const isText = isUtf8(bytes) && !/\p{C}/u.test(bytes.toString());
  const escaped = isText
    ? bytes.toString()
    : key.replaceAll(/[^ -~]/g, (byte) => `\\x${Buffer.from(byte, 'latin1').toString('hex')}`);
  const text = withoutIndexedValues(escaped);
  return `"${text.length > KEY_LENGTH_MAX ? `${text.slice(0, KEY_LENGTH_MAX / 2)}…${text.slice(-KEY_LENGTH_MAX / 2)}` : text}"`;
}
