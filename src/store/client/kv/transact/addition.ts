/**
 * Combines the `tx.add` calls for one key, and commits them without a read (see `machine/txn/numbers.ts`).
 *
 * The commit has a put that adds their total, and two compares that hold exactly if the stored number keeps every
 * intermediate sum within its bounds. If the commit fails, the client reads the key to distinguish a violated bound
 * from a conflict.
 */

import type { OptionTypes } from '../../../../kernel/options.ts';
import { describe } from '../../../../kernel/text/describe-value.ts';
import type { Compare, PutRequest } from '../../../api/kv_pb.ts';
import { decimalIn, isSafeInteger } from '../../../machine/txn/decimal.ts';
import { toText } from '../bytes.ts';
import { incrementRefusal, validateAmount } from '../counter.ts';
import { InvalidArgumentError, OutOfBoundsError } from '../errors.ts';
import { compare, op } from '../operations.ts';
import { checkOptions } from '../options/check-options.ts';
import type { Transaction } from './transaction.ts';

export type AddOptions = NonNullable<Parameters<Transaction['add']>[2]>;

/** One call of `tx.add`. Its bounds are inclusive, and are safe integers. */
interface Term {
  readonly by: number;
  readonly min: number;
  readonly max: number;
  readonly ttlMs: number | undefined;
}

export interface Addition {
  readonly type: 'add';
  readonly key: Uint8Array;
  /** The `tx.add` calls, in call order. Only the first can create the key, so only its TTL counts. */
  readonly terms: readonly [Term, ...Term[]];
}

const OPTIONS: OptionTypes<AddOptions> = { min: 'number', max: 'number', ttlMs: 'number' };

export function toTerm(by: number, options: AddOptions): Term {
  checkOptions('tx.add()', options, OPTIONS);
  validateAmount(by, options);
  const min = validBound('min', options.min, Number.MIN_SAFE_INTEGER);
  const max = validBound('max', options.max, Number.MAX_SAFE_INTEGER);
  if (min > max) throw new InvalidArgumentError(`"min" of tx.add() must be at most "max": got ${min} and ${max}`);
  return { by, min, max, ttlMs: options.ttlMs };
}

function validBound(name: 'min' | 'max', bound: number | undefined, widest: number): number {
  if (bound === undefined || bound === widest * Number.POSITIVE_INFINITY) return widest;
  if (Number.isSafeInteger(bound)) return bound;
  throw new InvalidArgumentError(`"${name}" of tx.add() must be a safe integer: got ${describe(bound)}`);
}

/**
 * Applies an addition to a value, which is undefined for a missing key.
 * @returns  the sum, even if it passes a bound, or null if the value is no number; and the first error, or null
 */
export function evaluate(
  { key, terms }: Addition,
  value: Uint8Array | undefined,
): { readonly sum: bigint | null; readonly refusal: Error | null } {
  let sum = value === undefined ? 0n : decimalIn(value);
  if (sum === null) return { sum, refusal: incrementRefusal('notANumber', key, terms[0].by) };
  let refusal: Error | null = null;
  for (const term of terms) {
    sum += BigInt(term.by);
    refusal ??= checkSum(key, term, sum);
  }
  return { sum, refusal };
}

function checkSum(key: Uint8Array, { by, min, max }: Term, sum: bigint): Error | null {
  if (sum >= min && sum <= max) return null;
  if (!isSafeInteger(sum)) return incrementRefusal('numberTooLarge', key, by);
  const bound = sum < min ? `below the minimum of ${min}` : `above the maximum of ${max}`;
  const name = toText(key);
  return new OutOfBoundsError(name, `adding ${by} to "${name}" would give ${sum}, ${bound}, so nothing was written`);
}

/** Returns the compares that hold exactly if `evaluate` finds no error in the stored value. */
export function boundsOf({ key, terms }: Addition): Compare[] {
  const [first] = terms;
  let lowest = BigInt(first.min) - BigInt(first.by);
  let highest = BigInt(first.max) - BigInt(first.by);
  let total = 0n;
  for (const { by, min, max } of terms) {
    total += BigInt(by);
    if (lowest + total < min) lowest = BigInt(min) - total;
    if (highest + total > max) highest = BigInt(max) - total;
  }
  const stored = compare.value(key);
  return [
    { ...stored.greaterThan(String(lowest - 1n)), target: 'number' },
    { ...stored.lessThan(String(highest + 1n)), target: 'number' },
  ];
}

export function toPut({ key, terms }: Addition): PutRequest {
  const total = terms.reduce((sum, { by }) => sum + BigInt(by), 0n);
  return { ...op.put(key, String(total), { ttlMs: terms[0].ttlMs }), ignoreValue: true, adds: true };
}
