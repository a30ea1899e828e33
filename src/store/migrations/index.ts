/** Migrates data directories of earlier formats. No code outside of this folder knows those formats. */
import { type DataPath, dataPath } from '../../runtimes/host/directory/data-path.ts';
import { type Identity, readOwner } from '../../runtimes/host/directory/directory.ts';
import { stageOf } from './format-2/files.ts';
import type { Migrated } from './format-2/migrate.ts';

/**
 * Migrates the directory if necessary, then returns the identity of the node that owns it, as `ownerOf` does.
 * @throws DirectoryError  if the directory is one of several in a cluster, which requires `coterie migrate`
 * @throws DirectoryHeldError  if another process is using the directory
 */
export async function ownerAfterMigration(given: string | DataPath): Promise<Identity | null> {
  const directory = dataPath(given);
  await migrateIfNeeded(directory);
  return readOwner(directory);
}

export async function needsMigration(directory: string | DataPath): Promise<boolean> {
  return (await stageOf(dataPath(directory).path)) !== 'other';
}

/** Migrates one directory, unless its format is current. Throws the same errors as `ownerAfterMigration`. */
export async function migrateIfNeeded(given: string | DataPath): Promise<void> {
  const directory = dataPath(given);
  if (!(await needsMigration(directory))) return;
  // Imported lazily, so that a program that is only a client does not load the storage engine.
  const { migrateSingle } = await import('./format-2/migrate.ts');
  await migrateSingle(directory.path);
}

/** Migrates the stopped members of one cluster. */
export async function migrateCluster(directories: readonly string[]): Promise<Migrated> {
  const { migrateTogether } = await import('./format-2/migrate.ts');
  return migrateTogether(directories);
}
