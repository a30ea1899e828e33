/**
 * Rejects conditions and operations that belong to another namespace. A handle (a condition or operation from a recipe,
 * such as `lock.holds` or `queue.adds()`) names its keys without the prefix, so in another namespace it would silently
 * test or write other keys. A handle is valid in every client and namespace that has the same prefix.
 */
import { assert } from '../../../kernel/assert.ts';
import { compareBytes } from '../../api/byte-string.ts';
import type { Compare, Operation, TxnRequest } from '../../api/kv_pb.ts';
import { InvalidArgumentError } from './errors.ts';
import { describePrefix, prefixOf } from './scope.ts';

interface Origin {
  readonly prefix: Uint8Array;
  /** Names the handle in errors. */
  readonly name: string;
}

/**
 * The namespace of each handle. The key is the condition, or the first operation of a transaction's `success` branch,
 * which survives the copy that `op.txn` makes.
 */
const origins = new WeakMap<Compare | Operation, Origin>();

/** Records that a condition or transaction, which a recipe gives to its user, names keys of `store`. */
export function asHandleOf<Handle extends Compare | TxnRequest>(store: object, name: string, handle: Handle): Handle {
  const key = 'success' in handle ? handle.success[0] : handle;
  assert(key !== undefined, `${name} has no operation`);
  origins.set(key, { prefix: prefixOf(store), name });
  return handle;
}

/**
 * Checks that conditions from recipes, such as `lock.holds`, belong to the namespace of `store`.
 * @throws InvalidArgumentError if a condition belongs to another namespace
 */
export function requireOwnConditions(store: object, conditions: readonly Compare[]): void {
  for (const condition of conditions) requireOwn(store, origins.get(condition));
}

/**
 * Checks that operations from recipes, at any depth, belong to the namespace of `store`.
 * @throws InvalidArgumentError if an operation or condition belongs to another namespace
 */
export function requireOwnOperations(store: object, operations: readonly Operation[]): void {
  for (const operation of operations) {
    if (operation.type !== 'txn') continue;
    const first = operation.success[0];
    requireOwn(store, first && origins.get(first));
    requireOwnConditions(store, operation.compares);
    requireOwnOperations(store, operation.success);
    requireOwnOperations(store, operation.failure);
  }
}

function requireOwn(store: object, origin: Origin | undefined): void {
  if (origin === undefined || compareBytes(origin.prefix, prefixOf(store)) === 0) return;
  const problem = describeMismatch(origin.name, origin.prefix, prefixOf(store));
  throw new InvalidArgumentError(`${problem}: it is valid only in its own namespace, so get both from the same one`);
}

export function describeMismatch(name: string, ownPrefix: Uint8Array, transactionPrefix: Uint8Array): string {
  return `${name} belongs to ${describePrefix(ownPrefix)}, but this transaction to ${describePrefix(transactionPrefix)}`;
}
