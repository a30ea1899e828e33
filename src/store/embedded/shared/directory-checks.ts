/** Checks of a shared directory that run before a process connects to it, and before it takes the lock. */

import { existsSync } from 'node:fs';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { DataPath } from '../../../runtimes/host/directory/data-path.ts';
import { IDENTITY_FILE, type Identity, readOwner } from '../../../runtimes/host/directory/directory.ts';
import { isError, isMissing } from '../../../runtimes/host/disk.ts';
import { environmentRemedy, RUN_AS_OWNER } from '../../../runtimes/host/environment-errors.ts';
import { DirectoryError } from '../../client/kv/errors.ts';
import { needsMigration } from '../../migrations/index.ts';

const ROOT_UID = 0;

/**
 * Returns the uid that owns the store's files if this process runs as root instead. Root may connect, but must not take
 * the lock, because the files that it would write could keep their owner from opening the store.
 * @throws DirectoryError if this process runs as any other user
 */
export async function findOtherUser(directory: DataPath): Promise<number | null> {
  const ownUid = process.geteuid?.();
  const file = await stat(join(directory.path, IDENTITY_FILE)).catch((cause: Error) => {
    if (isMissing(cause) || isError(cause, 'ENOTDIR')) return null;
    const remedy = environmentRemedy(cause) ?? RUN_AS_OWNER;
    const message = `cannot use "${directory.name}": ${cause.message}. ${remedy}`;
    throw new DirectoryError('directoryUnusable', message, { cause });
  });
  if (ownUid === undefined || file === null || file.uid === ownUid) return null;
  if (ownUid === ROOT_UID) return file.uid;
  const problem = `the store in "${directory.name}" belongs to uid ${file.uid}, but this process runs as uid ${ownUid}`;
  throw new DirectoryError('directoryUnusable', `${problem}. ${RUN_AS_OWNER}`);
}

/** Returns the identity of a store that this version can open without creating or migrating it. */
export async function requireStore(directory: DataPath): Promise<Identity> {
  if (await needsMigration(directory)) {
    const remedy = "open it once in your program, or run 'coterie migrate' on it";
    throw new DirectoryError('directoryFormat', `"${directory.name}" has the format of release 0.1: ${remedy}`);
  }
  const identity = await readOwner(directory);
  if (identity !== null) return identity;
  throw new DirectoryError('directoryUnusable', `no store found in "${directory.name}": expected a data directory`);
}

/**
 * Rejects a CLI command on the directory of a cluster member. Only a running member knows its current peers, so any
 * former peer counts as the sign of a cluster.
 */
export function refuseClusterMember(directory: DataPath): void {
  if (!existsSync(join(directory.path, 'peers.json'))) return;
  const problem = `"${directory.name}" holds a member of a cluster, which a command does not start`;
  const remedy =
    "give the cluster's addresses in --endpoints. To read a copy of a member, see 'coterie member salvage --help'";
  throw new DirectoryError('directoryForeign', `${problem}: ${remedy}`);
}
