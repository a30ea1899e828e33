/**
 * Commits writes under more compares than one transaction may have.
 *
 * etcd allows 128 compares, and nested transactions cannot pass a result to their parent. But an invalid operation in
 * any branch that runs makes it refuse the whole request. So the compares are spread over nested transactions whose
 * failure branch reads at a revision that will never exist. Only the request size then limits their number.
 */
import type { Compare, Operation } from '../../api/kv_pb.ts';
import { DEFAULT_REQUEST_LIMITS } from '../../machine/validate.ts';
import type { CallOptions } from './call-options.ts';
import { RefusedError } from './errors.ts';
import type { KeyValueStore } from './key-value-store.ts';
import { op } from './operations.ts';

const { txnOperationsMax } = DEFAULT_REQUEST_LIMITS;
/** The longest lists of all levels may total `txnOperationsMax`, and there are three levels. */
const FAN_OUT = Math.floor(txnOperationsMax / 3);

/** Applies `writes` if all `compares` hold, and returns whether they did. */
export async function commitIf(
  store: Pick<KeyValueStore, 'commit'>,
  compares: readonly Compare[],
  writes: readonly Operation[],
  options: CallOptions,
): Promise<boolean> {
  if (compares.length <= txnOperationsMax || writes.length > txnOperationsMax)
    return (await store.commit({ compares, success: writes }, options)).succeeded;
  const checks = inGroups(compares).map((group) =>
    op.txn({ compares: group, failure: [op.get(group[0].key, { revision: Number.MAX_SAFE_INTEGER })] }),
  );
  const success = inGroups([...checks, ...writes]).map((group) => op.txn({ success: group }));
  try {
    await store.commit({ success }, options);
    return true;
  } catch (error) {
    if (error instanceof RefusedError && error.code === 'futureRevision') return false;
    throw error;
  }
}

export function inGroups<T>(items: readonly T[]): [T, ...T[]][] {
  return items.flatMap((first, at): [T, ...T[]][] =>
    at % FAN_OUT === 0 ? [[first, ...items.slice(at + 1, at + FAN_OUT)]] : [],
  );
}
