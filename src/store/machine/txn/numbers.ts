/**
 * Coterie's two extensions of etcd's transactions, with which a client adds to a number without reading it: a put that
 * adds, and a compare of numbers.
 *
 * Neither can fail. The client expresses the bounds of a sum, and that the value must be a number, as compares. So a
 * bound counts only in the branch that runs, shards vote on it like on any compare, and a retry gets the recorded branch.
 */
import type { StoreRequest } from '../../api/command_pb.ts';
import type { PutRequest } from '../../api/kv_pb.ts';
import { decimalIn, toDecimal } from './decimal.ts';

/** Whether a put adds its value to the key's. Older releases ignore `adds`, but refuse `ignoreValue` with a value. */
export function isAddition({ adds, ignoreValue, value }: PutRequest): boolean {
  return adds === true && ignoreValue && decimalIn(value) !== null;
}

/** Whether the store refuses the put if its key does not exist. */
export function needsExistingKey(request: PutRequest): boolean {
  return request.ignoreLease || (request.ignoreValue && !isAddition(request));
}

/** Adds two decimal values. A value that is not a decimal integer counts as 0. */
export function sumOf(a: Uint8Array, b: Uint8Array): Uint8Array {
  return toDecimal((decimalIn(a) ?? 0n) + (decimalIn(b) ?? 0n));
}

/** Whether a request uses either extension, at any depth. */
export function usesNumbers(request: StoreRequest): boolean {
  if (request.type !== 'txn') return request.type === 'put' && request.adds === true;
  const { compares, success, failure } = request;
  return compares.some(({ target }) => target === 'number') || success.some(usesNumbers) || failure.some(usesNumbers);
}
