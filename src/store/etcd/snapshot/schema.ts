/** Decodes the buckets of etcd's database (`server/storage/schema` in etcd). They are the same in etcd 3.4 to 3.7. */
import { Permission, UserOptions } from '../../api/auth_pb.ts';
import { read, TEXT } from '../../api/codec.ts';
import { KeyValue } from '../../api/kv_pb.ts';
import { TTL_SECONDS_MIN } from '../../api/lease-limit.ts';
import { beginReading } from '../../api/wire.ts';
import type { RestoreRecord } from '../../backup/file/restore-source.ts';
import { compareRanges, noUsers, type Users } from '../../machine/auth/users.ts';
import { TTL_SECONDS_MAX } from '../../machine/lease/leases.ts';
import { EMPTY_REVISION } from '../../machine/mvcc/versions.ts';
import { isBcryptHash } from '../../server/services/auth/passwords.ts';
import { type Bbolt, type BboltEntry, BboltError } from './bbolt.ts';

/** A revision is stored as main: u64, '_', sub: u64, big-endian. A tombstone's key has a 't' after that. */
export const REVISION_BYTES = 17;
export const SEPARATOR: number = '_'.charCodeAt(0);
export const TOMBSTONE: number = 't'.charCodeAt(0);
const SUB_MAX = 2 ** 32 - 1;

/** Coterie's bucket for facts about the snapshot. etcd ignores the buckets that it does not know, but keeps them. */
export const ORIGIN_BUCKET = 'coterie';
/** Coterie's bucket for the password hashes that etcd cannot verify, by user name. */
export const PASSWORDS_BUCKET = 'coteriePasswords';
/**
 * Placeholder in etcd's user record for a password hash that etcd cannot verify. It matches no password in etcd. Once
 * etcd has replaced it with a new password, the hash in Coterie's bucket no longer applies.
 */
export const FOREIGN_PASSWORD = '!coterie';

export function isEtcdDatabase(database: Bbolt): boolean {
  return database.has('key') && database.has('meta');
}

/** Returns the version of the schema, such as `3.6.0`. Returns null for etcd 3.5 and earlier, which do not store it. */
export async function readStorageVersion(database: Bbolt): Promise<string | null> {
  return (await readBucket(database, 'meta')).get('storageVersion')?.toString() ?? null;
}

/** Returns when Coterie took the snapshot, in ISO 8601. Returns null if etcd wrote it, or has used it since. */
export async function readTakenAt(database: Bbolt): Promise<string | null> {
  if ((await readBucket(database, 'meta')).has('consistent_index')) return null;
  return (await readBucket(database, ORIGIN_BUCKET)).get('takenAt')?.toString() ?? null;
}

/**
 * Returns the revision of the last compaction that etcd has started, or the revision of an empty store if it never
 * compacted.
 */
export async function readOldestRevision(database: Bbolt): Promise<number> {
  const meta = await readBucket(database, 'meta');
  const compactions = ['finishedCompactRev', 'scheduledCompactRev'].flatMap((name) => meta.get(name) ?? []);
  return Math.max(EMPTY_REVISION, ...compactions.map((stored) => decodeRevision(stored).main));
}

/** Reads every key, so that damage is found, and returns the revision at which etcd would start from this database. */
export async function scanRevision(database: Bbolt, onBytes: (bytes: number) => void): Promise<number> {
  // A compaction may have removed the newest row, if that was a tombstone.
  let revision = await readOldestRevision(database);
  let bytes = 0;
  for await (const leaf of database.leaves('key')) {
    for (const entry of leaf) {
      decodeVersion(entry);
      revision = Math.max(revision, decodeRevision(entry.key).main);
      bytes += entry.key.length + entry.value.length;
    }
    onBytes(bytes);
  }
  return revision;
}

/** Yields the versions of all keys, oldest first. */
export async function* readVersions(database: Bbolt): AsyncGenerator<RestoreRecord> {
  for await (const leaf of database.leaves('key')) {
    for (const entry of leaf) {
      const version = decodeVersion(entry);
      if (version !== null) yield { type: 'key', ...version };
    }
  }
}

/**
 * Decodes a key's version. Returns null for an empty row, which `writeEtcdSnapshot` and etcdutl's `--bump-revision`
 * write to raise the revision.
 */
function decodeVersion({ key, value }: BboltEntry): { readonly kv: KeyValue; readonly sub: number } | null {
  const { main, sub, isTombstone } = decodeRevision(key);
  if (value.length === 0) return null;
  const kv = KeyValue.decode(value);
  const isValid = isTombstone || (kv.modRevision === main && kv.version > 0 && kv.createRevision <= main);
  if (!isValid || main < 1 || kv.key.length === 0) throw new BboltError(`the key at revision ${main} is malformed`);
  return { kv: isTombstone ? KeyValue.of({ key: kv.key, modRevision: main }) : kv, sub };
}

function decodeRevision(bytes: Buffer): { readonly main: number; readonly sub: number; readonly isTombstone: boolean } {
  const isTombstone = bytes.length === REVISION_BYTES + 1 && bytes.at(-1) === TOMBSTONE;
  if ((isTombstone || bytes.length === REVISION_BYTES) && bytes[8] === SEPARATOR) {
    const [main, sub] = [Number(bytes.readBigUInt64BE(0)), Number(bytes.readBigUInt64BE(9))];
    if (Number.isSafeInteger(main) && sub <= SUB_MAX) return { main, sub, isTombstone };
  }
  throw new BboltError(`0x${bytes.subarray(0, REVISION_BYTES + 1).toString('hex')} is not a revision below 2^53`);
}

/** Returns the granted TTL of each lease in seconds, by lease id. */
export async function readLeases(database: Bbolt): Promise<Map<bigint, number>> {
  const leases = new Map<bigint, number>();
  for await (const leaf of database.leaves('lease')) {
    for (const { value } of leaf) {
      const { id, ttl } = decode(value, () => ({ id: read.int64(1), ttl: read.int64(2) }));
      if (id === 0n) throw new BboltError('a lease has no id');
      leases.set(id, Math.min(Math.max(Number(ttl), TTL_SECONDS_MIN), TTL_SECONDS_MAX));
    }
  }
  return leases;
}

export async function readUsers(database: Bbolt): Promise<Users> {
  const state = noUsers();
  const stamp = state.revision;
  const auth = await readBucket(database, 'auth');
  const storedRevision = auth.get('authRevision');
  const revision = storedRevision?.length === 8 ? Number(storedRevision.readBigUInt64BE()) : 0;
  state.revision = Math.max(stamp + 1, Number.isSafeInteger(revision) ? revision : 0);
  state.isEnabled = auth.get('authEnabled')?.[0] === 1;
  const ownHashes = await readBucket(database, PASSWORDS_BUCKET);
  for (const [key, stored] of await readBucket(database, 'authUsers')) {
    const { name, password, roles, options } = decode(stored, () => ({
      name: read.text(1),
      password: read.bytes(2),
      roles: read.list(3, TEXT),
      options: read.one(4, UserOptions),
    }));
    // etcd stores whatever a client sends as a hash. If that is no bcrypt hash, no password matches it.
    const hash = Buffer.from(password).toString('latin1');
    const usable = hash === FOREIGN_PASSWORD ? ownHashes.get(key)?.toString() : isBcryptHash(hash) && hash;
    const passwordHash = options?.noPassword || !usable ? '' : usable;
    state.users.set(name, { passwordHash, stamp, roles: roles.sort() });
  }
  for (const stored of (await readBucket(database, 'authRoles')).values()) {
    const { name, permissions } = decode(stored, () => ({ name: read.text(1), permissions: read.list(2, Permission) }));
    state.roles.set(name, permissions.sort(compareRanges));
  }
  return state;
}

/** Reads a small bucket into memory. */
async function readBucket(database: Bbolt, bucket: string): Promise<Map<string, Buffer>> {
  const entries = new Map<string, Buffer>();
  for await (const leaf of database.leaves(bucket))
    for (const { key, value } of leaf) entries.set(key.toString('latin1'), value);
  return entries;
}

/** Decodes a protobuf message that only etcd's files contain, and that therefore has no generated codec. */
function decode<T extends object>(bytes: Uint8Array, fields: () => T): T {
  beginReading(bytes);
  return read.message(fields);
}
