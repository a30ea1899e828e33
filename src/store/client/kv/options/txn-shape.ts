/** Refuses malformed transactions, which JavaScript callers have no compiler to catch. */

import { describe } from '../../../../kernel/text/describe-value.ts';
import type { Operation, TxnRequest } from '../../../api/kv_pb.ts';
import { isOperation, isReadOnly } from '../../../machine/validate.ts';
import { InvalidArgumentError } from '../errors.ts';
import { intendedOption, unknownNames } from './unknown-options.ts';

const EXAMPLE = '{ success: [op.put(key, value)] }';

/** A member in this process gets the operations without decoding them, so it relies on their types. */
export function checkBranch(name: 'success' | 'failure', branch: readonly Operation[]): void {
  if (Array.isArray(branch) && branch.every(isBuiltOperation)) return;
  const rule = `a transaction's "${name}" branch must be an array of operations, such as [op.put(key, value)]`;
  if (!Array.isArray(branch)) throw new InvalidArgumentError(`${rule}: got ${describe(branch)}`);
  const item: unknown = branch.find((operation) => !isBuiltOperation(operation));
  const hint = Array.isArray(item) ? '; spread it, as in then(...operations)' : '';
  throw new InvalidArgumentError(`${rule}: one item is ${describe(item)}${hint}`);
}

/** Refuses a transaction that would succeed without its writes, because they are in neither branch. */
export function refuseIgnoredWrites(
  txn: Partial<Pick<TxnRequest, 'success' | 'failure'>>,
  known: Readonly<Record<string, true>>,
): void {
  const hasNoBranch = txn.success === undefined && !txn.failure?.length;
  const mistake = hasNoBranch ? describeMistake(txn) : null;
  if (mistake !== null)
    throw new InvalidArgumentError(`a transaction must be an object such as ${EXAMPLE}: got ${mistake}`);
  for (const name of unknownNames(txn, known)) {
    if (!hasWrites(Reflect.get(txn, name))) continue;
    // Beside a branch, a field with an unrelated name may be the caller's own data.
    if (!hasNoBranch && intendedOption(name, known) === null) continue;
    throw new InvalidArgumentError(`commit() would ignore the writes in "${name}": put them in "success" or "failure"`);
  }
}

function describeMistake(txn: object): string | null {
  if (typeof txn === 'function') return 'a function; pass it to store.transact()';
  if ('then' in txn && typeof txn.then === 'function')
    return 'commit' in txn ? 'a transaction builder; call its own commit()' : 'a promise; await it first';
  if (hasWrites(txn)) return Array.isArray(txn) ? 'an array' : 'a single operation';
  return null;
}

function hasWrites(value: unknown): boolean {
  return Array.isArray(value) ? value.some(hasWrites) : isBuiltOperation(value) && !isReadOnly(value);
}

function isBuiltOperation(value: unknown): value is Operation {
  return typeof value === 'object' && value !== null && isOperation(value as Operation);
}
