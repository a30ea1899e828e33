/**
 * Deletes the objects that no restore within the retention period needs. The oldest point to keep is restored from the
 * newest full backup before it, so only objects before that backup are deleted. A backup without keys never serves as
 * that bound, so an empty store displaces no data.
 *
 * The oldest chain is deleted first. Within a chain, the manifests are deleted first and the start object last. So an
 * interrupted pruning never looks like damage.
 */
import { isDamage, type Manifest, orDamage } from '../continuous/format.ts';
import { type Chain, type ChainFolder, firstSegmentOf, listChains } from '../continuous/layout.ts';
import { lastActiveAtMs } from '../continuous/ownership.ts';
import { inBatches } from './context.ts';

/** The part of one chain to delete. */
interface Removal {
  readonly folder: ChainFolder;
  /** The first segment to keep. */
  readonly segment: number;
  readonly includesStart: boolean;
}

/** @param own  the chain to which the caller uploads */
export async function prune(own: Chain, nowMs: number, keepMs: number): Promise<void> {
  const { destination, signal, number } = own.folder;
  const folders = await listChains(destination, signal);
  if (!(await isOwner(own, folders))) return;
  const upToOwn = folders.filter((other) => other.number <= number);
  const removals = await planRemovals(upToOwn, nowMs - keepMs, nowMs);
  for (const { folder, segment, includesStart } of removals) {
    await removeBefore(folder, segment);
    if (includesStart) await destination.remove(folder.startPath, signal);
  }
}

/** Plans the deletions, with the oldest chain first. */
async function planRemovals(folders: readonly ChainFolder[], oldestMs: number, nowMs: number): Promise<Removal[]> {
  const removals: Removal[] = [];
  let isBoundFound = false;
  /**
   * Whether the oldest full backup to keep is in a takeover's chain or a later one, so that earlier forks no longer
   * matter.
   */
  let isTakenOver = false;
  let later: Chain | null = null;
  for (const folder of folders.toReversed()) {
    const chain = await orDamage(folder.open());
    if (chain === null || isDamage(chain)) continue;
    const activeAtMs = later === null ? nowMs : await lastActiveAtMs(chain);
    // Stop at a chain that is still written alongside a later one. It belongs to another copy of the store, which has
    // its own retention.
    if (later !== null && activeAtMs >= oldestMs && activeAtMs > later.start.startedAtMs) break;
    // Keep a fork's start object and the earlier chains until a takeover, because they may be the only backup of the
    // fork's other side.
    const isOpenFork = chain.start.cause === 'fork' && !isTakenOver;
    if (!isBoundFound) {
      const bound = await findBound(chain, oldestMs, nowMs);
      isBoundFound = bound !== null;
      if (bound !== null) removals.unshift({ folder, segment: bound.firstSegment, includesStart: false });
    } else if (activeAtMs < oldestMs) {
      removals.unshift({ folder, segment: Number.POSITIVE_INFINITY, includesStart: !isOpenFork });
    }
    if (isOpenFork) break;
    isTakenOver ||= chain.start.cause === 'takeover' && isBoundFound;
    later = chain;
  }
  return removals;
}

/**
 * Returns whether `own` still exists and its store owns the destination. The uploader may not have noticed a takeover
 * or a deleted chain yet.
 */
async function isOwner(own: Chain, folders: readonly ChainFolder[]): Promise<boolean> {
  for (const folder of folders.filter(({ number }) => number > own.folder.number)) {
    const later = await orDamage(folder.open());
    if (isDamage(later) || later?.start.cause === 'takeover') return false;
  }
  const found = await orDamage(own.folder.open());
  return !isDamage(found) && found?.start.chainId === own.start.chainId;
}

/**
 * Returns the newest full backup up to `oldestMs` that has keys and all of its parts. A backup that follows one within
 * the retention period is ignored, because only a wrong clock can make it look old.
 */
async function findBound(chain: Chain, oldestMs: number, nowMs: number): Promise<Manifest | null> {
  const old: Manifest[] = [];
  for (const backup of await chain.folder.listManifests()) {
    const manifest = await orDamage(chain.readManifest(backup));
    if (isDamage(manifest) || manifest.takenAtMs > nowMs) continue;
    if (manifest.takenAtMs > oldestMs) break;
    if (manifest.keys > 0) old.push(manifest);
  }
  for (const manifest of old.reverse()) {
    if ((await chain.folder.listParts(manifest.backup)).length === manifest.parts) return manifest;
  }
  return null;
}

/** Deletes the segments below a number, the full backups that need them, and the records and refusals before them. */
async function removeBefore(folder: ChainFolder, segment: number): Promise<void> {
  const { destination, signal } = folder;
  const isBefore = (backup: string): boolean => firstSegmentOf(backup) < segment;
  for (const backup of (await folder.listManifests()).filter(isBefore))
    await destination.remove(folder.manifestPath(backup), signal);
  for (const backup of (await folder.listBackupsWithParts()).filter(isBefore)) await removeParts(folder, backup);
  const records = (await folder.listUsersRecords()).filter(isBefore);
  await inBatches(records, (name) => destination.remove(folder.usersRecordPath(name), signal));
  const settings = (await folder.listRetentionRecords()).filter(isBefore);
  await inBatches(settings, (backup) => destination.remove(folder.retentionPath(backup), signal));
  const refusals = (await folder.listRefusals()).filter(isBefore);
  await inBatches(refusals, (name) => destination.remove(folder.refusalPath(name), signal));
  for await (const numbers of folder.listSegments()) {
    const old = numbers.filter((number) => number < segment);
    await inBatches(old, (number) => destination.remove(folder.segmentPath(number), signal));
    if (old.length < numbers.length) return;
  }
}

export async function removeParts(folder: ChainFolder, backup: string): Promise<void> {
  const { destination, signal } = folder;
  await inBatches(await folder.listParts(backup), (part) => destination.remove(folder.partPath(backup, part), signal));
}
