/**
 * Empties a namespace with a series of small range deletes, because each delete blocks other writes. It stores no
 * progress: a second call simply deletes the remaining keys.
 *
 * The keys are deleted in order. An index's definition sorts before its rows, so a partly deleted index is never used.
 *
 * No lease is revoked, because a lease may have keys elsewhere. The namespace stays open.
 */

import { assert } from '../../../kernel/assert.ts';
import type { OptionTypes } from '../../../kernel/options.ts';
import { PageSize } from '../../api/calls/pages.ts';
import type { RangeRequest } from '../../api/kv_pb.ts';
import { successor } from '../../api/span.ts';
import type { Bytes } from '../../client/kv/bytes.ts';
import { readSenderOf } from '../../client/kv/direct-reads.ts';
import type { KeyValueStore } from '../../client/kv/key-value-store.ts';
import { op } from '../../client/kv/operations.ts';
import { checkOptions } from '../../client/kv/options/check-options.ts';
import type { DeleteSelection } from '../../client/kv/selection.ts';
import type { Store } from '../store.ts';

export type ClearOptions = NonNullable<Parameters<Store['clear']>[0]>;

const CLEAR_OPTIONS: OptionTypes<ClearOptions> = { onProgress: 'function', signal: 'signal' };
const BATCH_KEYS_MAX = 64;
/** One read serves several batches, because etcd walks all remaining keys for each read. */
const PAGE_KEYS_MAX = 8 * BATCH_KEYS_MAX;
/** Maximum length of a key that is used as a range bound, because a single long key can fill a request. */
const BOUND_BYTES_MAX = 16 * 1024;

/** Resolves with the number of deleted keys. */
export async function clearNamespace(view: KeyValueStore, options: ClearOptions): Promise<number> {
  checkOptions('clear()', options, CLEAR_OPTIONS);
  const { signal, onProgress } = options;
  let deleted = 0;
  for await (const keys of keyBatches(view, signal)) {
    for (const selection of selectionsOf(keys)) deleted += (await view.delete(selection, { signal })).deleted;
    await onProgress?.({ deleted });
  }
  return deleted;
}

/** Reads each page at the latest revision. The caller must delete a batch before it takes the next. */
async function* keyBatches(view: KeyValueStore, signal: AbortSignal | undefined): AsyncGenerator<Uint8Array[]> {
  const pageSize = new PageSize(PAGE_KEYS_MAX, BATCH_KEYS_MAX);
  let from: Bytes = '';
  for (;;) {
    const request: RangeRequest = { ...op.get({ from }, { keysOnly: true, limit: pageSize.keys }), uncounted: true };
    const { kvs, more } = await readSenderOf(view).sendRead(request, { signal });
    const keys = kvs.map(({ key }) => key);
    for (let at = 0; at < keys.length; at += BATCH_KEYS_MAX) yield keys.slice(at, at + BATCH_KEYS_MAX);
    const last = keys.at(-1);
    if (!more || last === undefined) return;
    from = successor(last).slice(0, BOUND_BYTES_MAX);
    pageSize.adapt(kvs);
  }
}

function selectionsOf(keys: readonly Uint8Array[]): DeleteSelection[] {
  const [first, last] = [keys[0], keys.at(-1)];
  assert(first !== undefined && last !== undefined, 'a batch has a key');
  if (Math.max(first.length, last.length) > BOUND_BYTES_MAX) return keys.map((key) => ({ key }));
  return [{ from: first, to: successor(last) }];
}
