/** Which store a destination belongs to: that of its newest chain. */
import type { Destination } from './destinations/destination.ts';
import { encodeObject, isDamage, orDamaged, segmentV1 } from './format.ts';
import { type Chain, ChainFolder, listChains } from './layout.ts';

/** Returns the id under which chains know the store with this cluster id. */
export function storeIdOf(clusterId: bigint): string {
  return clusterId.toString(16);
}

/** Whether any store has written to the destination. */
export async function isInUse(destination: Destination, signal: AbortSignal): Promise<boolean> {
  for (const folder of (await listChains(destination, signal)).reverse()) {
    if ((await orDamaged(folder.open())) !== null) return true;
  }
  return false;
}

/**
 * Gives the destination to a store, by starting an empty chain for it. Nothing is deleted: the earlier chains can be
 * restored until the new owner's retention has passed.
 */
export async function takeOver(destination: Destination, storeId: string, signal: AbortSignal): Promise<void> {
  for (;;) {
    const earlier = await listChains(destination, signal);
    const folder = new ChainFolder(destination, (earlier.at(-1)?.number ?? 0) + 1, signal);
    if ((await folder.create({ storeId, cause: 'takeover', startedAtMs: Date.now() })) === null) continue;
    await interruptFollowers(earlier);
    return;
  }
}

/** Takes the next segment number of each chain that may be followed. Its follower then looks for the owner again. */
async function interruptFollowers(folders: readonly ChainFolder[]): Promise<void> {
  for (const folder of folders.toReversed()) {
    try {
      const chain = await folder.open();
      if (chain === null) continue;
      await appendEmptySegment(chain);
      if (chain.start.cause === 'takeover') return;
    } catch (error) {
      if (!isDamage(error)) throw error; // a follower also checks the owner once a minute
    }
  }
}

async function appendEmptySegment(chain: Chain): Promise<void> {
  const { folder } = chain;
  let last = await chain.readLastSegment();
  while (last !== null) {
    // The times stay, because they say when the chain's own follower was last active.
    const number = last.number + 1;
    const empty = { ...last, number, previousRevision: last.position.revision, commits: [], leases: [] };
    const object = await encodeObject(segmentV1, empty);
    if (await folder.destination.create(folder.segmentPath(number), object, folder.signal)) return;
    last = await chain.readLastSegment();
  }
}
