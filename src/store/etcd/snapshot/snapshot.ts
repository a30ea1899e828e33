/**
 * Reads the file that `etcdctl snapshot save` gets from etcd: a bbolt database followed by its SHA-256. The file
 * `member/snap/db` in etcd's data directory is such a database without the checksum.
 */
import type { Stats } from 'node:fs';
import { type FileHandle, open } from 'node:fs/promises';
import { LEASES_MAX } from '../../api/lease-limit.ts';
import { WireError } from '../../api/wire.ts';
import {
  BackupError,
  BLOCK_BYTES,
  CHECKSUM_BYTES,
  checksumOf,
  damaged,
  type OnProgress,
  verifyChecksum,
} from '../../backup/file/backup-file.ts';
import type { KeyHistory, RestoreRecord, RestoreSource } from '../../backup/file/restore-source.ts';
import { Bbolt, BboltError } from './bbolt.ts';
import { usersNeedingPasswords } from './passwords.ts';
import {
  isEtcdDatabase,
  readLeases,
  readOldestRevision,
  readStorageVersion,
  readTakenAt,
  readUsers,
  readVersions,
  scanRevision,
} from './schema.ts';

/** An etcd snapshot that has passed verification. */
export interface EtcdSnapshot {
  readonly revision: number;
  readonly bytes: number;
  readonly hasChecksum: boolean;
  /** In ISO 8601. Null if etcd wrote the snapshot, because it does not record the time. */
  readonly takenAt: string | null;
  /** The users who cannot log in to an etcd that is restored from the snapshot. */
  readonly usersNeedingPasswords: readonly string[];
  readonly source: RestoreSource;
  readonly history: KeyHistory;
}

export interface SnapshotOptions {
  /** Accepts a file without a checksum. A checksum that is present is always verified. */
  readonly skipHashCheck: boolean;
  readonly onProgress: OnProgress;
}

const KNOWN_STORAGE_VERSION = /^3\.[4-7]\./;

/**
 * Reads a whole snapshot, and verifies its checksum and every record.
 * @throws BackupError  if the file is damaged, lacks a checksum, or cannot be restored
 */
export async function checkEtcdSnapshot(file: string, options: SnapshotOptions): Promise<EtcdSnapshot> {
  const { onProgress } = options;
  const what = `"${file}"`;
  await using handle = await open(file);
  const stats = await handle.stat();
  const { size: bytes } = stats;
  const hasChecksum = bytes % BLOCK_BYTES === CHECKSUM_BYTES;
  const databaseBytes = hasChecksum ? bytes - CHECKSUM_BYTES : bytes;
  try {
    const database = await Bbolt.open(handle, databaseBytes);
    if (databaseBytes % BLOCK_BYTES !== 0) throw damaged(what, `no etcd snapshot has a length of ${bytes} bytes`);
    const id = await (hasChecksum ? verifyChecksum : checksumOf)(handle, bytes, onProgress, what);
    await requireKnownSchema(database, what);
    if (!hasChecksum && !options.skipHashCheck) throw missingChecksum(what);
    const revision = await scanRevision(database, (read) => onProgress('verifying', read, null));
    const [leases, users] = [await readLeases(database), await readUsers(database)];
    if (leases.size > LEASES_MAX) {
      const message = `${what} has ${leases.size} leases, but a store holds at most ${LEASES_MAX}`;
      throw new BackupError('backupUnusable', `${message}: revoke some in etcd, and take another snapshot`);
    }
    async function* records(): AsyncGenerator<RestoreRecord> {
      await using handle = await open(file);
      try {
        yield* readVersions(await Bbolt.open(handle, databaseBytes));
      } catch (error) {
        await requireUnchanged(handle, stats, what);
        throw explainDamage(error, what);
      }
      await requireUnchanged(handle, stats, what);
      for (const [id, ttlSeconds] of leases) yield { type: 'lease', id, ttlSeconds };
      yield { type: 'users', users };
    }
    const takenAt = await readTakenAt(database);
    return {
      revision,
      bytes,
      hasChecksum,
      takenAt,
      usersNeedingPasswords: usersNeedingPasswords(users),
      source: { id, records: () => detachFromMissingLeases(records(), leases) },
      history: { oldestRevision: await readOldestRevision(database), records },
    };
  } catch (error) {
    throw explainDamage(error, what);
  }
}

/** Clears the lease of each key whose lease is missing. etcd likewise keeps such a key and never expires it. */
async function* detachFromMissingLeases(
  records: AsyncIterable<RestoreRecord>,
  leases: ReadonlyMap<bigint, number>,
): AsyncGenerator<RestoreRecord> {
  for await (const record of records) {
    const isMissing = record.type === 'key' && record.kv.lease !== 0n && !leases.has(record.kv.lease);
    yield isMissing ? { ...record, kv: { ...record.kv, lease: 0n } } : record;
  }
}

async function requireKnownSchema(database: Bbolt, what: string): Promise<void> {
  if (!isEtcdDatabase(database)) {
    const remedy = "give a file written by 'etcdctl snapshot save' or 'coterie backup'";
    throw new BackupError('backupFormat', `${what} is a bbolt database, but not etcd's: ${remedy}`);
  }
  const version = await readStorageVersion(database);
  if (version === null || KNOWN_STORAGE_VERSION.test(version)) return;
  const found = `${what} has etcd's storage version ${JSON.stringify(version)}, and this version reads up to 3.7`;
  throw new BackupError('backupFormat', `${found}: copy from the running etcd with 'coterie copy HOST:PORT DIR'`);
}

function missingChecksum(what: string): BackupError {
  return new BackupError(
    'backupUnusable',
    `${what} has no checksum, so it is a truncated snapshot or the member/snap/db of an etcd data directory. ` +
      "That file may lack acknowledged writes that are only in etcd's write-ahead log. Start etcd, run " +
      "'etcdctl snapshot save FILE', and restore that file. If etcd cannot start and you accept the loss, add --skip-hash-check",
  );
}

/** A running etcd reuses the pages of its database, so a reader could see a mix of old and new pages. */
async function requireUnchanged(handle: FileHandle, before: Stats, what: string): Promise<void> {
  const { size, mtimeMs } = await handle.stat();
  if (size === before.size && mtimeMs === before.mtimeMs) return;
  const remedy = "if etcd is using it, take a snapshot with 'etcdctl snapshot save FILE', and restore that file";
  throw new BackupError('backupUnusable', `${what} changed while it was being read: ${remedy}`);
}

function explainDamage(error: unknown, what: string): unknown {
  if (error instanceof WireError) return damaged(what, `a record cannot be decoded (${error.message})`);
  return error instanceof BboltError ? damaged(what, error.message) : error;
}
