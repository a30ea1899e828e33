import { describe } from '../../../../kernel/text/describe-value.ts';
import { successor } from '../../../api/span.ts';
import type { Bytes } from '../../../client/kv/bytes.ts';
import { InvalidArgumentError } from '../../../client/kv/errors.ts';
import type { KeyValueStore } from '../../../client/kv/key-value-store.ts';
import type { CallOptions } from '../../../client/kv/options/call-options.ts';
import { retryOnConflict } from '../../../client/kv/transact/transact.ts';
import { lastKeyRead } from '../snapshot.ts';
import type { IndexDefinitions } from './definitions.ts';

/** Limits the size of each range delete, because it blocks other writes. */
const ROWS_PER_DELETE = 1_000;

/** Marks an index as dropped, which stops its writers and builders, and then deletes its rows and markers. */
export async function dropIndex(
  store: KeyValueStore,
  definitions: IndexDefinitions,
  name: string,
  { signal }: CallOptions,
): Promise<boolean> {
  if (typeof name !== 'string') throw new InvalidArgumentError(`an index name must be a string: got ${describe(name)}`);
  const indexes = await retryOnConflict(store, (tx) => definitions.markDropped(tx, name), { signal });
  for (const index of indexes) {
    await store.delete(index.progressKey, { signal });
    for (const prefix of [index.rowPrefix, index.markerPrefix]) await deleteKeys(store, prefix, { signal });
  }
  return indexes.some(({ definition }) => definition.state !== 'dropped');
}

async function deleteKeys(store: KeyValueStore, prefix: string, { signal }: CallOptions): Promise<void> {
  for (let from: Bytes = prefix; ;) {
    const last = await lastKeyRead(store, { prefix, from }, { limit: ROWS_PER_DELETE, signal });
    if (last === null) return;
    await store.delete({ from, to: successor(last) }, { signal });
    from = successor(last);
  }
}
