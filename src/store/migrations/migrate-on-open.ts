/** Importing this module makes `Host.open` migrate data directories of earlier formats. */
import { setDirectoryMigration } from '../../runtimes/host/directory/directory.ts';
import { migrateIfNeeded } from './index.ts';

setDirectoryMigration(migrateIfNeeded);
