/**
 * Opens a chain whose start is missing or damaged. Its manifests repeat the chain's id, by which every other object is
 * verified. Nothing repeats whose chain it is or why it began, so only a user can say that it is the right one.
 */
import { decodeObject, isDamage, type Manifest, manifestV1, orDamage } from '../../../backup/format.ts';
import { Chain, type ChainFolder } from '../../../backup/layout.ts';
import { readAhead } from './read-ahead.ts';

/** Returns null if no manifest is intact, or they are of different chains. Of the start, only `chainId` is known. */
export async function openWithoutStart(folder: ChainFolder): Promise<Chain | null> {
  const manifests: Manifest[] = [];
  for await (const manifest of readAhead(await folder.listManifests(), (name) => readIfIntact(folder, name)))
    if (manifest !== null) manifests.push(manifest);
  const [oldest] = manifests;
  if (oldest === undefined || manifests.some(({ chainId }) => chainId !== oldest.chainId)) return null;
  return new Chain(folder, { chainId: oldest.chainId, storeId: '', cause: 'gap', startedAtMs: oldest.takenAtMs });
}

async function readIfIntact(folder: ChainFolder, name: string): Promise<Manifest | null> {
  const path = folder.manifestPath(name);
  const object = await folder.destination.read(path, folder.signal);
  if (object === null) return null;
  const manifest = await orDamage(decodeObject(manifestV1, object, folder.describe(path)));
  return !isDamage(manifest) && manifest.backup === name ? manifest : null;
}
