import type { Store } from '../../../exports/coterie.ts';

/**
 * Repeatedly watches a key from a revision at which it changed, and rejects once the watch fails. The member that
 * serves watches may apply a compaction later than the member that acknowledged it.
 */
export async function watchUntilRefused(store: Store, key: string, revision: number): Promise<never> {
  for (;;) for await (const _ of store.watch(key, { revision })) break;
}
