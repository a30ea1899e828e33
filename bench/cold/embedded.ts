/** Prepares embedded stores, and starts the processes that hold them. */
import { join } from 'node:path';
import { dropFromPageCache } from '../../test/support/cold-reads.ts';
import { Child } from '../child.ts';
import { WORKING_TREE } from '../cost/sources.ts';
import type { Cgroups } from './cgroups.ts';
import { prepared } from './prepared.ts';
import type { Setup, Side } from './setup.ts';
import type { StoreCalls } from './store-process.ts';

export type StoreProcess = Child<StoreCalls>;

/** The random keys of a store are followed by a tenth as many, which are written in ascending order. */
export function ascendingKeysOf(keys: number): number {
  return Math.ceil(keys / 10);
}

/** Returns the directory of a closed store that was never compacted. */
export function loadedStore(setup: Setup, keys: number = setup.keys): Promise<string> {
  return prepared(setup, `store-${keys}`, async (directory) => {
    await using store = await startStoreProcess(WORKING_TREE, null);
    await store.call('open', directory);
    await store.call('load', keys, ascendingKeysOf(keys));
    await store.call('close');
  });
}

export async function startStoreProcess(tree: string, cgroups: Cgroups | null): Promise<StoreProcess> {
  const store: StoreProcess = new Child(join(import.meta.dirname, 'store-process.ts'), [], cgroups?.launcher);
  await store.call('start', tree);
  return store;
}

/**
 * Leaves a store closed cleanly, and out of the page cache. After a copy or a kill, the next start would check the whole
 * file, so that is done here, without limits.
 */
export async function makeCold({ tree }: Side, directory: string): Promise<void> {
  {
    await using store = await startStoreProcess(tree, null);
    await store.call('open', directory);
    await store.call('close');
  }
  dropFromPageCache(directory);
}
