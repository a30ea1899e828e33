import { describe } from '../../../kernel/text/describe-value.ts';
import { decimalIn, isSafeInteger } from '../../machine/txn/decimal.ts';
import { toText } from './bytes.ts';
import { InvalidArgumentError, RefusedError } from './errors.ts';
import type { IncrementOptions } from './options/call-options.ts';
import { validTtl } from './ttl.ts';

export function validateAmount(by: number, options: Pick<IncrementOptions, 'ttlMs'>): void {
  if (!Number.isSafeInteger(by)) throw new InvalidArgumentError(`by must be a safe integer: got ${describe(by)}`);
  if (options.ttlMs !== undefined) validTtl(options.ttlMs);
}

/** @param value  undefined if the key does not exist */
export function incremented(key: Uint8Array, value: Uint8Array | undefined, by: number): number {
  const current = value === undefined ? 0n : decimalIn(value);
  if (current === null) throw incrementRefusal('notANumber', key, by);
  const sum = current + BigInt(by);
  if (!isSafeInteger(sum)) throw incrementRefusal('numberTooLarge', key, by);
  return Number(sum);
}

export function incrementRefusal(code: 'notANumber' | 'numberTooLarge', key: Uint8Array, by: number): RefusedError {
  const why =
    code === 'notANumber'
      ? 'its value must be a decimal integer, such as 42; put one, or delete the key'
      : `the result must be within ±${Number.MAX_SAFE_INTEGER}`;
  return new RefusedError(code, `cannot increment "${toText(key)}" by ${by}: ${why}`);
}
