import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { readdir, rm, rmdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { NodeId } from '../../../kernel/address.ts';
import { foundOn } from '../../../replication/learner.ts';
import { type Membership, membershipOf } from '../../../replication/membership/membership.ts';
import {
  IDENTITY_FILE,
  RESTORE_INCOMPLETE_FILE,
  writeInitialIdentity,
} from '../../../runtimes/host/directory/directory.ts';
import { BASE_FORMAT, FORMAT_0_11 } from '../../../runtimes/host/directory/format.ts';
import { DirectoryHeldError, DirectoryLock } from '../../../runtimes/host/directory/lock.ts';
import { isLockFile } from '../../../runtimes/host/directory/lock-claim.ts';
import { checkNewStorePath } from '../../../runtimes/host/directory/new-store-path.ts';
import { makeDirectory } from '../../../runtimes/host/disk.ts';
import type { DurableStorage } from '../../../runtimes/host/durable-storage.ts';
import type { Endpoint } from '../../../runtimes/host/net/endpoint.ts';
import { clusterLabel } from '../../../runtimes/host/net/handshake.ts';
import { withNewStorages } from '../../../runtimes/host/new-storage.ts';
import { hasUsedDeadlines } from '../../machine/lease/deadlines.ts';
import { restartAtRevision } from '../../machine/portable-state.ts';
import { REPLICA } from '../../machine/process-names.ts';
import { retentionIn } from '../../machine/retention-row.ts';
import { BackupError, explainFileError, type OnProgress } from '../file/backup-file.ts';
import type { InitialState } from '../file/initial-state.ts';

export interface RestoreOptions {
  /** All members of the new cluster, with their peer addresses, or null where unknown. */
  readonly members: ReadonlyMap<NodeId, Endpoint | null>;
  /** Data directories to create on this machine, by member name. */
  readonly directories: ReadonlyMap<NodeId, string>;
  /** Revision at which the restored store starts. See `store/admin/start-revision.ts`. */
  readonly revision: number;
  /** Whether to accept a directory that has other programs' files, but no store. Default: it must be empty. */
  readonly allowsOtherFiles?: boolean;
  /** Receives the progress, which starts again for each directory. */
  readonly onProgress?: OnProgress;
}

type DirectoryOptions = Pick<RestoreOptions, 'directories' | 'allowsOtherFiles'>;

const BYTES_PER_FLUSH = 16 * 1024 * 1024;
const ROWS_PER_FLUSH = 64_000;
const INDEX_STEPS_PER_FLUSH = 128;
const STORAGE = 'storage';
const ID_DIGITS = 15;

/**
 * Creates the data directories of a new cluster, and returns the cluster id. The id is a hash of the contents, the
 * revision and the member names. Members restored on different machines therefore accept each other only if their
 * states are identical. After an error, no directory holds any data.
 * @throws BackupError  if a directory is in use, not empty or not writable, or the source is damaged
 */
export async function restore(state: InitialState, options: RestoreOptions): Promise<string> {
  const directories = [...options.directories.values()];
  await checkDirectories(options); // check all directories before creating any
  const missing = directories.filter((directory) => !existsSync(directory));
  const locks: DirectoryLock[] = [];
  try {
    for (const directory of directories) {
      locks.push(await lockForRestore(directory));
      await requireUnused(directory, options); // again, under the lock: a member may have written since
    }
    return await restoreLocked(state, options).catch(async (error) => {
      await Promise.allSettled(directories.map(removeRestored));
      throw error;
    });
  } finally {
    for (const lock of locks) await lock.release();
    await Promise.allSettled(missing.map((directory) => rmdir(directory))); // removes only those left empty
  }
}

/** @throws BackupError  if a directory is not empty. Nothing is changed */
export async function checkDirectories(options: DirectoryOptions): Promise<void> {
  for (const directory of options.directories.values()) await requireUnused(directory, options);
  for (const directory of options.directories.values()) await checkNewStorePath(directory);
}

async function lockForRestore(directory: string): Promise<DirectoryLock> {
  try {
    await makeDirectory(directory);
    return await DirectoryLock.take(directory);
  } catch (error) {
    if (error instanceof DirectoryHeldError) throw new BackupError('directoryUsed', error.message);
    throw cannotRestore(directory, error);
  }
}

function cannotRestore(directory: string, error: unknown): unknown {
  return explainFileError(error, `cannot restore into "${directory}"`, 'Give a directory that this user may write to');
}

async function restoreLocked(state: InitialState, options: RestoreOptions): Promise<string> {
  const { members, directories, revision } = options;
  const voters = [...members.keys()].sort();
  const cluster = hash('sha256', [state.id, revision, ...voters].join())
    .replace(/^0+/, '')
    .slice(0, ID_DIGITS);
  const addresses = new Map(voters.map((node) => [node, { peer: members.get(node) ?? null, client: '' }]));
  const membership = { ...membershipOf(voters, null, addresses), cluster };
  let format = BASE_FORMAT;
  const inEachDirectory = async (step: (directory: string, node: NodeId) => Promise<void>): Promise<void> => {
    for (const [node, directory] of directories) {
      await step(directory, node).catch((error) => {
        throw cannotRestore(directory, error);
      });
    }
  };
  await inEachDirectory(async (directory) => {
    const path = join(directory, STORAGE);
    await writeFile(join(directory, RESTORE_INCOMPLETE_FILE), '');
    await rm(path, { recursive: true, force: true });
    const full = new BackupError('backupUnusable', `the disk of "${path}" is full: free some space, and restore again`);
    await withNewStorages(path, full, async (storageOf) => {
      format = await fillStorage(storageOf(REPLICA), state, membership, options);
    });
  });
  // The identity files are written last, so that no member can start from the directory of an interrupted restore.
  await inEachDirectory(async (directory, node) => {
    writeInitialIdentity(directory, { node, cluster: clusterLabel(voters), clusterId: cluster, format });
    await rm(join(directory, RESTORE_INCOMPLETE_FILE));
  });
  return cluster;
}

async function removeRestored(directory: string): Promise<void> {
  for (const name of [IDENTITY_FILE, STORAGE, RESTORE_INCOMPLETE_FILE])
    await rm(join(directory, name), { recursive: true, force: true });
}

async function requireUnused(directory: string, { allowsOtherFiles = false }: DirectoryOptions): Promise<void> {
  const names: string[] = await readdir(directory).catch(() => []);
  const replaceable = names.includes(RESTORE_INCOMPLETE_FILE) ? [RESTORE_INCOMPLETE_FILE, STORAGE] : [];
  const isInTheWay = (name: string): boolean =>
    allowsOtherFiles ? [IDENTITY_FILE, STORAGE, 'wal'].includes(name) : name !== 'lost+found' && !isLockFile(name);
  const found = names.filter((name) => isInTheWay(name) && !replaceable.includes(name));
  if (found.length === 0) return;
  const remedy =
    'restore never overwrites data. Stop the member that uses the directory and move it away, or give another directory';
  throw new BackupError('directoryUsed', `"${directory}" is not empty (${found.slice(0, 3).join(', ')}): ${remedy}`);
}

/** Writes the state to the storage. Returns the data format version that it needs. */
async function fillStorage(
  storage: DurableStorage,
  state: InitialState,
  membership: Membership,
  { revision, onProgress = () => {} }: RestoreOptions,
): Promise<number> {
  let [rows, bytes] = [0, 0];
  for await (const page of state.pages(onProgress)) {
    for (const [key, value] of page) {
      storage.set(key, value);
      bytes += value.length;
    }
    rows += page.length;
    if (rows < ROWS_PER_FLUSH && bytes < BYTES_PER_FLUSH) continue;
    await storage.flush();
    [rows, bytes] = [0, 0];
  }
  let steps = 0;
  for (const _ of restartAtRevision(storage, revision)) {
    steps += 1;
    if (steps % INDEX_STEPS_PER_FLUSH === 0) await storage.flush();
  }
  const format = retentionIn(storage) === null && !hasUsedDeadlines(storage) ? BASE_FORMAT : FORMAT_0_11;
  foundOn(storage, { ...membership, format }, state.timeMs);
  await storage.flush();
  return format;
}
