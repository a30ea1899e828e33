/**
 * Transfers ownership of a destination to a running store. Unlike a restored store, a running one may share its id with
 * a copy.
 */

import { type Chain, listChains } from '../continuous/layout.ts';
import { lastActiveAtMs, storeIdOf, takeOver } from '../continuous/ownership.ts';
import type { Destination } from '../destinations/destination.ts';
import { isAlwaysAccepted, openNewestFirst, readStartPosition } from './attach.ts';
import { FINGERPRINTS_MAX } from './fingerprint.ts';
import type { SourceStore } from './source-store.ts';
import { systemClock } from './timing.ts';

/** Takes over the destination. Returns false, and writes nothing, if it is known to belong to this store alone. */
export async function takeOverUnlessOwner(
  store: SourceStore,
  destination: Destination,
  signal: AbortSignal,
): Promise<boolean> {
  const storeId = storeIdOf((await store.readHead(signal)).clusterId);
  const search = { store, destination, storeId, own: null, refusedBy: new Set<string>(), clock: systemClock, signal };
  const chains = await openSinceTakeover(destination, signal);
  if ((await isAlwaysAccepted(search)) && !(await hasSeveralWriters(chains))) return false;
  // If the id is shared, start the chain with fingerprints, because only they keep another store with this id from
  // continuing it.
  const isIdShared = chains.some(({ start }) => start.storeId === storeId);
  await takeOver(destination, storeId, signal, isIdShared ? await readStartPosition(search, FINGERPRINTS_MAX) : null);
  return true;
}

/** Returns the chain of the last takeover and those after it, the newest first. */
async function openSinceTakeover(destination: Destination, signal: AbortSignal): Promise<Chain[]> {
  const chains: Chain[] = [];
  for await (const { chain } of openNewestFirst(await listChains(destination, signal))) {
    if (chain !== null) chains.push(chain);
    if (chain?.start.cause === 'takeover') break;
  }
  return chains;
}

/** Returns whether a store and its copy each have a chain, so that a restore would require `--chain`. */
async function hasSeveralWriters(newestFirst: readonly Chain[]): Promise<boolean> {
  for (const [index, { start }] of newestFirst.entries()) {
    const earlier = newestFirst[index + 1];
    if (earlier === undefined) break;
    if (start.cause === 'fork' || (await lastActiveAtMs(earlier)) > start.startedAtMs) return true;
  }
  return false;
}
