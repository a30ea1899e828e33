/** Ownership of a backup destination. The owner is the store that wrote the newest chain. */
import type { Destination } from '../destinations/destination.ts';
import { encodeObject, isDamage, orDamage, type Position, segmentV1, versionOf } from './format.ts';
import { type Chain, ChainFolder, listChains } from './layout.ts';

/** Returns the store id that chains record for this cluster id. */
export function storeIdOf(clusterId: bigint): string {
  return clusterId.toString(16);
}

/** Whether any store has written to the destination. */
export async function isInUse(destination: Destination, signal: AbortSignal): Promise<boolean> {
  for (const folder of (await listChains(destination, signal)).reverse()) {
    if ((await orDamage(folder.open())) !== null) return true;
  }
  return false;
}

/**
 * Gives the destination to a store, by starting an empty chain for it. Nothing is deleted: the earlier chains can be
 * restored until the new owner's retention has passed.
 * @param position  where the chain starts. Without it, the chain goes to the first uploader whose store has the id
 */
export async function takeOver(
  destination: Destination,
  storeId: string,
  signal: AbortSignal,
  position: Position | null = null,
): Promise<void> {
  for (;;) {
    const earlier = await listChains(destination, signal);
    const folder = new ChainFolder(destination, (earlier.at(-1)?.number ?? 0) + 1, signal);
    const chain = await folder.create({ storeId, cause: 'takeover', startedAtMs: Date.now() });
    if (chain === null) continue;
    if (position !== null && !(await createEmptySegment(chain, 1, chain.start.startedAtMs, position))) continue;
    await interruptUploaders(earlier);
    return;
  }
}

/** Returns the time at which an uploader last wrote to the chain. */
export async function lastActiveAtMs(chain: Chain): Promise<number> {
  const last = await orDamage(chain.readLastSegment());
  return last === null || isDamage(last) ? chain.start.startedAtMs : last.writtenAtMs;
}

/**
 * Appends an empty segment to each chain that may still have an uploader. That uploader's next write then conflicts,
 * and it rechecks the owner.
 */
async function interruptUploaders(folders: readonly ChainFolder[]): Promise<void> {
  for (const folder of folders.toReversed()) {
    try {
      const chain = await folder.open();
      if (chain === null) continue;
      await appendEmptySegment(chain);
      if (chain.start.cause === 'takeover') return;
    } catch (error) {
      if (!isDamage(error)) throw error; // an uploader also checks the owner once a minute
    }
  }
}

async function appendEmptySegment(chain: Chain): Promise<void> {
  for (let last = await chain.readLastSegment(); last !== null; last = await chain.readLastSegment()) {
    // Keep the previous times, because they record when the chain's own uploader was last active.
    if (await createEmptySegment(chain, last.number + 1, last.writtenAtMs, last.position)) return;
  }
}

/** Creates a segment without changes. Returns false if a segment with this number already exists. */
async function createEmptySegment(
  { folder, start: { chainId } }: Chain,
  number: number,
  writtenAtMs: number,
  position: Position,
): Promise<boolean> {
  const previousRevision = position.revision;
  const segment = { chainId, number, writtenAtMs, previousRevision, position, commits: [], leases: [] };
  const object = await encodeObject(segmentV1, segment, versionOf(position));
  return folder.destination.create(folder.segmentPath(number), object, folder.signal);
}
