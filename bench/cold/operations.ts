/** What is done both to an embedded store and to a cluster. */
import assert from 'node:assert/strict';
import type { Store } from '../../src/exports/coterie.ts';
import { VALUE_BYTES } from './entries.ts';

export async function checkedGet(store: Store, key: string): Promise<void> {
  assert.equal((await store.get(key))?.value.length, VALUE_BYTES);
}

/** Starts a compaction of all history, and returns its revision. Avoids `status()`, which reads scattered rows. */
export async function compactAll(store: Store): Promise<number> {
  const { revision } = await store.put('compacted', '');
  await store.compact(revision);
  return revision;
}
