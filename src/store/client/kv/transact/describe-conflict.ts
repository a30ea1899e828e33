/** Finds a key that caused a transaction's conflict. The store reports only that some compare has failed. */
import { toByteString } from '../../../api/byte-string.ts';
import { describeKey } from '../../../api/calls/describe-key.ts';
import type { Compare } from '../../../api/kv_pb.ts';
import { isOfRoot } from '../../backends/prefixed.ts';
import { toText } from '../bytes.ts';
import type { KeyValueStore } from '../key-value-store.ts';
import { op } from '../operations.ts';
import type { ReadOptions } from '../options/call-options.ts';
import { keysRead } from '../results.ts';
import { inNamespace, prefixOf } from '../scope.ts';
import { commitIf } from './commit-if.ts';

/**
 * Returns a clause for a warning that names a key, or the empty string if the transaction has read nothing. It never
 * rejects: if no change can be found, it names the first key that was read.
 */
export async function describeConflict(
  store: KeyValueStore,
  compares: readonly Compare[],
  options: ReadOptions,
): Promise<string> {
  const changed = await findChangedKey(store, compares, options).catch(() => null);
  if (changed !== null) return `, most recently over ${nameKey(store, changed)}`;
  const [first] = compares;
  return first === undefined ? '' : `, after reading ${nameKey(store, first)}`;
}

async function findChangedKey(
  store: KeyValueStore,
  compares: readonly Compare[],
  options: ReadOptions,
): Promise<Pick<Compare, 'key'> | null> {
  let suspects = compares;
  while (suspects.length > 1) {
    const half = suspects.slice(0, suspects.length >> 1);
    suspects = (await commitIf(store, half, [], options)) ? suspects.slice(half.length) : half;
  }
  const [failed] = suspects;
  if (failed === undefined || (await commitIf(store, [failed], [], options))) return null;
  if (failed.end.length === 0 || isOfRoot(failed)) return failed;
  const firstChanged = op.get(failed.key, { minModRevision: failed.modRevision, limit: 1, keysOnly: true });
  const { results } = await store.commit({ success: [{ ...firstChanged, end: failed.end }] }, options);
  return keysRead(results[0])[0] ?? null;
}

export function nameKey(store: KeyValueStore, range: Pick<Compare, 'key'>): string {
  const prefix = isOfRoot(range) ? '' : toText(prefixOf(store));
  return inNamespace(`the key ${describeKey(toByteString(range.key))}`, prefix);
}
