/** Rejects malformed transactions at run time, for JavaScript callers, which have no type checks. */
import { describe } from '../../../../kernel/text/describe-value.ts';
import type { Compare, Operation } from '../../../api/kv_pb.ts';
import { isOperation } from '../../../machine/validate.ts';
import { InvalidArgumentError } from '../errors.ts';

/**
 * Validates a list of operations. An embedded member receives them without decoding, so it relies on their types.
 * @param what  names the operations in the error
 */
export function checkOperations(what: string, operations: readonly Operation[]): void {
  if (Array.isArray(operations) && operations.every(isBuiltOperation)) return;
  const rule = `${what} must be a list of operations, such as [op.put(key, value)]`;
  throw invalidList(rule, operations, isBuiltOperation);
}

/** @param what  names the conditions in the error */
export function checkConditions(what: string, conditions: readonly Compare[]): void {
  if (Array.isArray(conditions) && conditions.every(isCondition)) return;
  const rule = `${what} must be conditions, such as [lock.holds] or [compare.value(key).equals(value)]`;
  throw invalidList(rule, conditions, isCondition);
}

function invalidList(rule: string, list: unknown, isValid: (item: unknown) => boolean): InvalidArgumentError {
  if (!Array.isArray(list)) return new InvalidArgumentError(`${rule}: got ${describe(list)}`);
  const item: unknown = list.find((each) => !isValid(each));
  const hint = Array.isArray(item) ? '; spread it, as in then(...operations)' : '';
  return new InvalidArgumentError(`${rule}: one item is ${describe(item)}${hint}`);
}

function isBuiltOperation(value: unknown): value is Operation {
  return typeof value === 'object' && value !== null && isOperation(value as Operation);
}

function isCondition(value: unknown): value is Compare {
  const condition = value as Partial<Compare> | null | undefined;
  return typeof condition?.relation === 'string' && ArrayBuffer.isView(condition.key);
}
