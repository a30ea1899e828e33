/**
 * Opens a chain whose start is missing or damaged. Its manifests repeat the chain's id, by which every other object is
 * verified. Nothing repeats whose chain it is or why it began, so only a user can say that it is the right one.
 */
import type { Manifest } from '../../continuous/format.ts';
import { Chain, type ChainFolder } from '../../continuous/layout.ts';

/** Returns null if no manifest is intact, or they are of different chains. Of the start, only `chainId` is known. */
export function openWithoutStart(folder: ChainFolder, manifests: readonly Manifest[]): Chain | null {
  const [oldest] = manifests;
  if (oldest === undefined || manifests.some(({ chainId }) => chainId !== oldest.chainId)) return null;
  return new Chain(folder, { chainId: oldest.chainId, storeId: '', cause: 'gap', startedAtMs: oldest.takenAtMs });
}
