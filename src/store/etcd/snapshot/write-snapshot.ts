/**
 * Writes a store's state as an etcd snapshot: a bbolt database followed by its SHA-256.
 *
 * The file has what etcd 3.4 to 3.7 have in common. It has no storage version, members or Raft position: etcd's restore
 * writes the last two, and etcd 3.6 and 3.7 then take the database for one of 3.5, and upgrade it.
 */
import { createHash } from 'node:crypto';
import { Permission, UserOptions } from '../../api/auth_pb.ts';
import { TEXT, write } from '../../api/codec.ts';
import { CompactionProgress } from '../../api/command_pb.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { beginWriting, NO_BYTES, written } from '../../api/wire.ts';
import { BackupError } from '../../backup/file/backup-file.ts';
import { LeaseConversion } from '../../backup/file/lease-conversion.ts';
import type { PinnedState } from '../../backup/file/pinned-state.ts';
import { decodeRecord } from '../../backup/file/restore-source.ts';
import { noUsers, type Users } from '../../machine/auth/users.ts';
import { LEASE_PREFIX } from '../../machine/lease/leases.ts';
import { COMPACTION } from '../../machine/mvcc/compaction.ts';
import { rowPosition } from '../../machine/mvcc/row.ts';
import { EMPTY_REVISION } from '../../machine/mvcc/versions.ts';
import { type BucketBatch, type BucketEntry, compareEntries, writeBbolt } from './bbolt-writer.ts';
import { isForeignHash } from './passwords.ts';
import { FOREIGN_PASSWORD, ORIGIN_BUCKET, PASSWORDS_BUCKET, REVISION_BYTES, SEPARATOR, TOMBSTONE } from './schema.ts';

export interface SnapshotContents extends Pick<PinnedState, 'revision' | 'history' | 'timeMs' | 'hasDeadlines'> {
  /** In ISO 8601. */
  readonly takenAt: string;
}

interface WriteOptions {
  readonly signal?: Pick<AbortSignal, 'throwIfAborted'>;
  /** Receives the users once the database is written. */
  readonly onUsers?: (users: Users) => void;
}

/** Buckets that etcd's tools expect to exist, even if they are empty. */
const BUCKETS = 'alarm auth authRoles authUsers cluster key lease members members_removed meta'.split(' ');
/** Well below the 4 MiB that gRPC clients accept by default. */
const CHUNK_BYTES_MAX = 256 * 1024;
const BATCH_ENTRIES_MAX = 1_000;
/** bbolt's maximum key size, which also limits the name of a user or role in etcd. */
const NAME_BYTES_MAX = 32_768;

/** Streams a snapshot, with backpressure. The checksum is a chunk of its own, as etcdctl expects. */
export async function* writeEtcdSnapshot(
  contents: SnapshotContents,
  { signal, onUsers }: WriteOptions = {},
): AsyncGenerator<Uint8Array> {
  const { revision, history, takenAt } = contents;
  const conversion = contents.hasDeadlines ? await prepareConversion(contents, signal) : null;
  let users = noUsers();
  async function* batches(): AsyncGenerator<BucketBatch> {
    const leases = new Map<bigint, number>();
    let [compacted, lastRevision] = [0, EMPTY_REVISION];
    for await (const page of history()) {
      signal?.throwIfAborted();
      let entries: BucketEntry[] = [];
      for (const [index, [at, row]] of page.entries()) {
        const record = decodeRecord(at, row);
        if (at === COMPACTION) compacted = CompactionProgress.decode(row).revision;
        if (record?.type === 'users') users = record.users;
        if (record?.type === 'lease') leases.set(BigInt.asUintN(64, record.id), record.ttlSeconds);
        if (record?.type === 'key') {
          lastRevision = rowPosition(at).revision;
          const { kv, sub } = record;
          const lease = conversion?.convert(kv.lease) ?? kv.lease;
          entries.push(
            versionEntry(lastRevision, sub, kv, lease === kv.lease ? row : KeyValue.encode({ ...kv, lease })),
          );
        }
        if ((index + 1) % BATCH_ENTRIES_MAX !== 0 && index + 1 < page.length) continue;
        yield { bucket: 'key', entries };
        entries = [];
      }
    }
    // etcd and its tools take the revision from the last row, so add a tombstone of the empty key, which no watch covers.
    // Any other empty row counts as a key, and is an event of revision 0, after which etcd 3.6.7 repeats earlier events.
    if (lastRevision < revision) yield { bucket: 'key', entries: [[revisionKey(revision, 0, true), NO_BYTES]] };
    if (compacted > 0) {
      const stored = revisionKey(compacted, 0);
      yield smallBucket('meta', { finishedCompactRev: stored, scheduledCompactRev: stored });
    }
    for (const [id, ttlSeconds] of conversion?.added ?? []) leases.set(id, ttlSeconds);
    yield* inBatches('lease', BigUint64Array.from(leases.keys()).sort(), (id) => leaseEntry(id, leases.get(id)));
    yield* authBatches(users);
    yield smallBucket(ORIGIN_BUCKET, { takenAt: Buffer.from(takenAt) });
    for (const bucket of BUCKETS) yield { bucket, entries: [] };
  }
  const checksum = createHash('sha256');
  for await (const pages of writeBbolt(batches)) {
    for (let at = 0; at < pages.length; at += CHUNK_BYTES_MAX) {
      const chunk = pages.subarray(at, at + CHUNK_BYTES_MAX);
      checksum.update(chunk);
      yield chunk;
    }
  }
  onUsers?.(users);
  yield checksum.digest();
}

/**
 * Collects the lease ids in use, before deadlines are converted to leases. This needs a separate pass, because leases
 * come after the keys.
 */
async function prepareConversion(
  { history, timeMs }: SnapshotContents,
  signal: WriteOptions['signal'],
): Promise<LeaseConversion> {
  const granted = new Map<bigint, number>();
  for await (const page of history()) {
    signal?.throwIfAborted();
    for (const [at, row] of page) {
      const record = at.startsWith(LEASE_PREFIX) ? decodeRecord(at, row) : null;
      if (record?.type === 'lease') granted.set(record.id, record.ttlSeconds);
    }
  }
  return new LeaseConversion(granted, { timeMs });
}

/**
 * Builds an entry of the `key` bucket. A row is already encoded as etcd's `KeyValue`, but an etcd tombstone holds only
 * the key.
 */
function versionEntry(revision: number, sub: number, { key, version }: KeyValue, row: Uint8Array): BucketEntry {
  return version === 0
    ? [revisionKey(revision, sub, true), KeyValue.encodePart({ key })]
    : [revisionKey(revision, sub), row];
}

function revisionKey(main: number, sub: number, isTombstone = false): Buffer {
  const key = Buffer.allocUnsafe(REVISION_BYTES + Number(isTombstone));
  key.writeBigUInt64BE(BigInt(main));
  key[8] = SEPARATOR;
  key.writeBigUInt64BE(BigInt(sub), 9);
  if (isTombstone) key[REVISION_BYTES] = TOMBSTONE;
  return key;
}

function leaseEntry(id: bigint, ttlSeconds: number | undefined): BucketEntry {
  const lease = encode(() => {
    write.whole(2, ttlSeconds);
    write.int64(1, BigInt.asIntN(64, id));
  });
  return [bigEndian(id), lease];
}

function* authBatches({ isEnabled, revision, users, roles }: Users): Generator<BucketBatch> {
  yield smallBucket('auth', {
    authEnabled: Uint8Array.of(Number(isEnabled)),
    authRevision: bigEndian(BigInt(revision)),
  });
  const sortedUsers = sortedByName(users, 'user');
  yield* inBatches('authUsers', sortedUsers, ([name, { passwordHash, roles }]) => [
    name,
    encode(() => {
      write.one(4, UserOptions, { noPassword: passwordHash === '' });
      // etcd finds a role by binary search, in the order of UTF-8.
      const sorted = roles.toSorted((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
      write.list(3, TEXT, sorted);
      write.text(2, isForeignHash(passwordHash) ? FOREIGN_PASSWORD : passwordHash);
      write.bytes(1, name);
    }),
  ]);
  yield* inBatches(
    PASSWORDS_BUCKET,
    sortedUsers.filter(([, { passwordHash }]) => isForeignHash(passwordHash)),
    ([name, { passwordHash }]) => [name, Buffer.from(passwordHash)],
  );
  yield* inBatches('authRoles', sortedByName(roles, 'role'), ([name, permissions]) => [
    name,
    encode(() => {
      write.list(2, Permission, permissions);
      write.bytes(1, name);
    }),
  ]);
}

/** @throws BackupError  if a name is too long for etcd */
function sortedByName<T>(byName: ReadonlyMap<string, T>, what: 'user' | 'role'): (readonly [Buffer, T])[] {
  return Array.from(byName, ([name, value]) => {
    const key = Buffer.from(name);
    if (key.length <= NAME_BYTES_MAX) return [key, value] as const;
    const found = `the name of the ${what} ${JSON.stringify(name.slice(0, 40))}… has ${key.length} bytes`;
    throw new BackupError('backupUnusable', `${found}, but etcd allows ${NAME_BYTES_MAX}: delete that ${what}`);
  }).sort(([a], [b]) => a.compare(b));
}

function smallBucket(bucket: string, values: Readonly<Record<string, Uint8Array>>): BucketBatch {
  const entries = Object.entries(values).map(([key, value]): BucketEntry => [Buffer.from(key), value]);
  return { bucket, entries: entries.sort(compareEntries) };
}

function* inBatches<T>(bucket: string, sorted: Iterable<T>, toEntry: (item: T) => BucketEntry): Generator<BucketBatch> {
  const entries: BucketEntry[] = [];
  for (const item of sorted)
    if (entries.push(toEntry(item)) === BATCH_ENTRIES_MAX) yield { bucket, entries: entries.splice(0) };
  yield { bucket, entries };
}

function bigEndian(value: bigint): Buffer {
  const bytes = Buffer.allocUnsafe(8);
  bytes.writeBigUInt64BE(value);
  return bytes;
}

/** Encodes a protobuf message that has no generated codec. The fields are written last to first. */
function encode(writeFields: () => void): Uint8Array {
  beginWriting();
  writeFields();
  return written();
}
