import { readSize } from '../../kernel/size.ts';
import { UsageError } from '../command.ts';

/**
 * Parses `65536`, `2GB`, `2Gi` or `1.5 GiB` into a number of bytes, rounded down.
 * @param what  names the flag in the error
 */
export function parseSize(given: string, what: string, rule: { readonly min: number }): number {
  return readSize(given, what, rule, UsageError);
}
