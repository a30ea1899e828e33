/** Finds a key over which a transaction has lost a conflict. The store says only that some compare has failed. */
import { withoutIndexedValues } from '../../../api/index-keys.ts';
import type { Compare } from '../../../api/kv_pb.ts';
import { toText } from '../bytes.ts';
import type { KeyValueStore } from '../key-value-store.ts';
import { op } from '../operations.ts';
import type { CallOptions } from '../options/call-options.ts';
import { keysRead } from '../results.ts';
import { inNamespace, prefixOf } from '../scope.ts';
import { commitIf } from './commit-if.ts';

const KEY_CHARACTERS_MAX = 200;

/**
 * Returns a clause for a warning that names a key, or the empty string if the transaction has read nothing. It never
 * rejects: if no change can be found, it names the first key that was read.
 */
export async function describeConflict(
  store: KeyValueStore,
  compares: readonly Compare[],
  options: CallOptions,
): Promise<string> {
  const changed = await findChangedKey(store, compares, options).catch(() => null);
  if (changed !== null) return `, most recently over ${describeKey(store, changed)}`;
  const [first] = compares;
  return first === undefined ? '' : `, after reading ${describeKey(store, first.key)}`;
}

async function findChangedKey(
  store: KeyValueStore,
  compares: readonly Compare[],
  options: CallOptions,
): Promise<Uint8Array | null> {
  let suspects = compares;
  while (suspects.length > 1) {
    const half = suspects.slice(0, suspects.length >> 1);
    suspects = (await commitIf(store, half, [], options)) ? suspects.slice(half.length) : half;
  }
  const [failed] = suspects;
  if (failed === undefined || (await commitIf(store, [failed], [], options))) return null;
  if (failed.end.length === 0) return failed.key;
  const firstChanged = op.get(failed.key, { minModRevision: failed.modRevision, limit: 1, keysOnly: true });
  const { results } = await store.commit({ success: [{ ...firstChanged, end: failed.end }] }, options);
  return keysRead(results[0])[0]?.key ?? null;
}

function describeKey(store: KeyValueStore, key: Uint8Array): string {
  const text = withoutIndexedValues(toText(key));
  const shown = text.length > KEY_CHARACTERS_MAX ? `${text.slice(0, KEY_CHARACTERS_MAX)}…` : text;
  return inNamespace(`the key "${shown}"`, toText(prefixOf(store)));
}
