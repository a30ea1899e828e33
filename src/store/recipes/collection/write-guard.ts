/** Puts or deletes an entry in one request, without reading it, as long as its collection has no indexes. */
import type { Compare } from '../../api/kv_pb.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import { compare, op, type PutShape } from '../../client/kv/operations.ts';
import type { CallOptions } from '../../client/kv/options/call-options.ts';
import type { OperationResult } from '../../client/kv/results.ts';

export interface WriteGuard {
  /**
   * Compares that succeed as long as the index definitions are unchanged since they were seen to list no live index.
   */
  readonly compares: readonly Compare[];
}

/**
 * Resolves with false if the entry is not the `expected` one, or if there is nothing to delete.
 * @param put  null for a delete
 */
export async function commitGuarded(
  store: KeyValueStore,
  guard: WriteGuard,
  entryKey: string,
  put: { readonly text: string; readonly expiry: PutShape } | null,
  expected: { readonly revision: number } | null | undefined,
  options: CallOptions,
): Promise<boolean | 'guardFailed'> {
  const success = [put === null ? op.delete(entryKey) : op.put(entryKey, put.text, put.expiry)];
  if (expected === undefined) {
    const { succeeded, results } = await store.commit({ compares: guard.compares, success }, options);
    return succeeded ? hasChanged(results) : 'guardFailed';
  }
  const compares = [...guard.compares, compare.modRevision(entryKey).equals(expected?.revision ?? 0)];
  // The failure branch reveals whether the guard or the caller's condition failed.
  const failure = guard.compares.length === 0 ? [] : [op.txn({ compares: guard.compares })];
  const { succeeded, results } = await store.commit({ compares, success, failure }, options);
  if (succeeded) return hasChanged(results);
  return results.some((result) => result.type === 'txn' && !result.succeeded) ? 'guardFailed' : false;
}

function hasChanged(results: readonly OperationResult[]): boolean {
  return results.some((result) => result.type !== 'delete' || result.deleted > 0);
}
