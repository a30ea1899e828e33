/** Migrates data directories of earlier formats. No code outside of this folder knows those formats. */
import { type Identity, ownerOf } from '../../runtimes/host/directory/directory.ts';
import { stageOf } from './format-2/files.ts';
import type { Migrated } from './format-2/migrate.ts';

/**
 * Migrates the directory if necessary, then returns the identity of the node that owns it, as `ownerOf` does.
 * @throws DirectoryError  if the directory is one of several in a cluster, which requires `coterie migrate`
 * @throws DirectoryHeldError  if another process is using the directory
 */
export async function ownerAfterMigration(directory: string): Promise<Identity | null> {
  await migrateIfNeeded(directory);
  return ownerOf(directory);
}

export async function needsMigration(directory: string): Promise<boolean> {
  return (await stageOf(directory)) !== 'other';
}

/** Migrates one directory, unless its format is current. Throws the same errors as `ownerAfterMigration`. */
export async function migrateIfNeeded(directory: string): Promise<void> {
  if (!(await needsMigration(directory))) return;
  // Imported lazily, so that a program that is only a client does not load the storage engine.
  const { migrateSingle } = await import('./format-2/migrate.ts');
  await migrateSingle(directory);
}

/** Migrates the stopped members of one cluster. */
export async function migrateCluster(directories: readonly string[]): Promise<Migrated> {
  const { migrateTogether } = await import('./format-2/migrate.ts');
  return migrateTogether(directories);
}
