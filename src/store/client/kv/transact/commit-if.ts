/**
 * Commits more writes, under more compares, than one list of a transaction may have.
 *
 * etcd allows 128 compares, and nested transactions cannot pass a result to their parent. But an invalid operation in
 * any branch that runs makes it refuse the whole request. So the compares are spread over nested transactions whose
 * failure branch reads at a revision that will never exist. The writes follow in nested transactions of their own.
 * That leaves space for over 30,000 compares.
 */
import type { Compare, Operation } from '../../../api/kv_pb.ts';
import { DEFAULT_REQUEST_LIMITS } from '../../../machine/validate.ts';
import { isOfRoot } from '../../backends/prefixed.ts';
import { RefusedError } from '../errors.ts';
import type { KeyValue } from '../key-value.ts';
import type { KeyValueStore } from '../key-value-store.ts';
import { op } from '../operations.ts';
import type { CallOptions } from '../options/call-options.ts';
import { keysRead, type OperationResult } from '../results.ts';

const { txnOperationsMax } = DEFAULT_REQUEST_LIMITS;
/**
 * Operations per nested list. The longest lists of all levels may total `txnOperationsMax`, and there are three levels.
 */
const FAN_OUT = Math.floor(txnOperationsMax / 3);
/**
 * The part of the operations limit that is reserved for lists nested in a write, such as those that add a job to a
 * group.
 */
const NESTED_OPERATIONS_MAX = 16;
/**
 * Maximum number of writes for three levels of nesting. More writes take two further levels, with a lower fan-out that
 * leaves room for the lists of compares.
 */
const SHALLOW_WRITES_MAX = 1_024;
const DEEP_FAN_OUT = 20;
/**
 * Maximum number of writes in a transaction. A member executes a transaction without yielding, so this bounds how long
 * it blocks other calls. More writes are sent as one flat list, which the store rejects unless it is an etcd whose
 * limit was raised that far.
 */
export const WRITES_MAX = 20_000;

/** Applies `writes` if all `compares` hold, and returns whether they did. */
export async function commitIf(
  store: Pick<KeyValueStore, 'commit'>,
  compares: readonly Compare[],
  writes: readonly Operation[],
  options: CallOptions,
): Promise<boolean> {
  const reserved = writes.some(({ type }) => type === 'txn') ? NESTED_OPERATIONS_MAX : 0;
  if (Math.max(compares.length, writes.length) + reserved <= txnOperationsMax || writes.length > WRITES_MAX)
    return (await store.commit({ compares, success: writes }, options)).succeeded;
  try {
    await store.commit({ success: guarded(compares, writes) }, options);
    return true;
  } catch (error) {
    if (isGuardFailure(error)) return false;
    throw error;
  }
}

/** Reads the keys at a revision at which all `compares` hold. Returns null if they do not hold. */
export async function readIf(
  store: Pick<KeyValueStore, 'commit'>,
  compares: readonly Compare[],
  keys: readonly Uint8Array[],
  options: CallOptions,
): Promise<(KeyValue | null)[] | null> {
  const valuesIn = (result: OperationResult): (KeyValue | null)[] =>
    result.type === 'txn' ? result.results.flatMap(valuesIn) : [keysRead(result)[0] ?? null];
  try {
    const reads = keys.map((key) => op.get(key));
    return (await store.commit({ success: guarded(compares, reads) }, options)).results.flatMap(valuesIn);
  } catch (error) {
    if (isGuardFailure(error)) return null;
    throw error;
  }
}

/** Returns operations that apply `writes`, and make the store refuse the whole request unless all `compares` hold. */
export function guarded(compares: readonly Compare[], writes: readonly Operation[]): Operation[] {
  const operations = [...guards(compares), ...writes];
  if (writes.length > WRITES_MAX) return operations;
  if (writes.length <= SHALLOW_WRITES_MAX) return nested(operations);
  return nested(nested(nested(operations, DEEP_FAN_OUT), DEEP_FAN_OUT), DEEP_FAN_OUT);
}

/** Returns operations that make the store refuse the whole request unless all `compares` hold. */
export function guards(compares: readonly Compare[]): Operation[] {
  return inGroups(compares, FAN_OUT).map((group) => op.txn({ compares: group, failure: [refusedRead(group[0])] }));
}

/**
 * Returns a read at a future revision, which fails the whole request. It uses a condition's key, for which the user has
 * permission.
 */
function refusedRead(condition: Compare): Operation {
  const read = op.get(condition.key, { revision: Number.MAX_SAFE_INTEGER });
  return { ...read, ...(isOfRoot(condition) && { isOfRoot: true }) };
}

/** Returns a shorter list with the same effect, in which each transaction has up to `fanOut` of the operations. */
export function nested(operations: readonly Operation[], fanOut: number = FAN_OUT): Operation[] {
  return inGroups(operations, fanOut).map((success) => op.txn({ success }));
}

/**
 * Whether an error means that a guard's compares failed. That includes `keyNotFound`: etcd checks puts before reads, so
 * the increment of a deleted key fails before its guard does.
 */
export function isGuardFailure(error: unknown): boolean {
  return error instanceof RefusedError && (error.code === 'futureRevision' || error.code === 'keyNotFound');
}

/** Whether the error is about a size limit, so that a smaller transaction may succeed. */
export function isTooLarge(error: unknown): boolean {
  return error instanceof RefusedError && (error.code === 'requestTooLarge' || error.code === 'tooManyOperations');
}

function inGroups<T>(items: readonly T[], size: number): [T, ...T[]][] {
  return items.flatMap((first, at): [T, ...T[]][] =>
    at % size === 0 ? [[first, ...items.slice(at + 1, at + size)]] : [],
  );
}
