/**
 * Opens a chain whose start object is missing or damaged. Its manifests repeat the chain id, against which every other
 * object is verified. No other object records the chain's store or cause, so the user must select such a chain
 * explicitly.
 */
import type { Manifest } from '../../continuous/format.ts';
import { Chain, type ChainFolder } from '../../continuous/layout.ts';

/**
 * Opens a chain from its manifests. Returns null if none is intact, or if they belong to different chains. In the
 * resulting `start`, only `chainId` is real.
 */
export function openWithoutStart(folder: ChainFolder, manifests: readonly Manifest[]): Chain | null {
  const [oldest] = manifests;
  if (oldest === undefined || manifests.some(({ chainId }) => chainId !== oldest.chainId)) return null;
  return new Chain(folder, { chainId: oldest.chainId, storeId: '', cause: 'gap', startedAtMs: oldest.takenAtMs });
}
