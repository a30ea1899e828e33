/** Reads the manifests of a chain. */
import { isDamage, type Manifest, orDamage } from '../../continuous/format.ts';
import { type ChainFolder, firstSegmentOf } from '../../continuous/layout.ts';
import type { BackupError } from '../../error.ts';

export interface Manifests {
  /** The intact manifests, the oldest first. */
  readonly backups: readonly Manifest[];
  /** The damaged manifests, oldest first. */
  readonly damagedBackups: readonly { readonly name: string; readonly error: BackupError }[];
}

/**
 * Reads all manifests concurrently, so that the retries of failing ones overlap. Their chain ids are not checked yet.
 * @param isUsable  whether the restore could start from this full backup, in which case older manifests are optional
 */
export async function readManifests(
  folder: ChainFolder,
  names: readonly string[],
  isUsable: (backup: Manifest) => boolean,
): Promise<Manifests> {
  const backups: Manifest[] = [];
  const errors = new Map<string, BackupError>();
  const read = async (name: string): Promise<void> => {
    const isOptional = (): boolean =>
      backups.some((other) => other.firstSegment > firstSegmentOf(name) && isUsable(other));
    const found = await orDamage(folder.readManifest(name, { isOptional }));
    if (isDamage(found)) errors.set(name, found);
    else backups.push(found);
  };
  await Promise.all(names.map(read));
  backups.sort((a, b) => a.revision - b.revision || a.takenAtMs - b.takenAtMs || (a.backup < b.backup ? -1 : 1));
  // A manifest that was pruned after the listing is not damaged.
  const remaining = errors.size === 0 ? [] : await folder.listManifests();
  const damagedBackups = remaining.flatMap((name) => {
    const error = errors.get(name);
    return error === undefined ? [] : [{ name, error }];
  });
  return { backups, damagedBackups };
}

/** Reclassifies manifests with another chain's id as damaged. */
export function ownManifests(folder: ChainFolder, chainId: string, { backups, damagedBackups }: Manifests): Manifests {
  const foreign = backups
    .filter((backup) => backup.chainId !== chainId)
    .map(({ backup: name }) => ({ name, error: folder.misplaced(folder.manifestPath(name)) }));
  return {
    backups: backups.filter((backup) => backup.chainId === chainId),
    damagedBackups: [...damagedBackups, ...foreign].sort((a, b) => (a.name < b.name ? -1 : 1)),
  };
}
