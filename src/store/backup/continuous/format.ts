/**
 * The objects of a continuous backup. `layout.ts` says where they are kept, and `docs/internals/server.md` why.
 * Each is a body in the kernel's codec, in the envelope of `envelope.ts`.
 *
 * Times are those of the uploader's wall clock, in milliseconds since the Unix epoch.
 */

import { decode } from '../../../kernel/data/decode.ts';
import {
  bigint,
  bytes,
  count,
  flag,
  list,
  nullable,
  oneOf,
  optional,
  record,
  type Schema,
  text,
  tuple,
} from '../../../kernel/data/schema.ts';
import { describeMismatch, encodeStored } from '../../../kernel/data/stored.ts';
import { DAY_MS } from '../../../kernel/duration.ts';
import type { RetentionPolicy } from '../../api/member-status.ts';
import { type Users, usersRowV6 } from '../../machine/auth/users.ts';
import { retentionV12 } from '../../machine/retention-row.ts';
import type { Destination } from '../destinations/destination.ts';
import { BackupError } from '../file/backup-file.ts';
import { damagedObject, seal, unseal, type Version } from './envelope.ts';

export { damagedObject };

/** The first object of a chain. A chain holds an unbroken sequence of one store's changes. */
export interface ChainStart {
  /**
   * Random id of the chain. Every object of the chain repeats it, so that objects of different chains cannot be
   * confused.
   */
  readonly chainId: string;
  /** The store's cluster id, in hexadecimal. */
  readonly storeId: string;
  /**
   * - `first`: the destination was empty.
   * - `gap`: the store's previous chain could not be continued, for example because the history was compacted.
   * - `fork`: a copy of the store has continued the previous chain with other changes. Both may be running.
   * - `takeover`: an operator has given the destination to this store. Earlier chains are never continued.
   */
  readonly cause: 'first' | 'gap' | 'fork' | 'takeover';
  readonly startedAtMs: number;
}

/** The changes of one revision, or some of them if the revision spans segments. */
export interface Commit {
  readonly revision: number;
  /** A time at which the revision had not been committed yet. */
  readonly afterMs: number;
  /** When the uploader received these changes. The revision had been committed by then. */
  readonly seenAtMs: number;
  /**
   * Number of the revision's changes in earlier segments. An uploader that restarts begins an incomplete revision again,
   * so 0 discards what a reader has collected of it.
   */
  readonly offset: number;
  /** Whether these are the last changes of the revision. Until then, none of its changes count. */
  readonly isComplete: boolean;
  /** Each is an encoded `KeyValue`. A deletion has version 0. */
  readonly changes: readonly Uint8Array[];
}

/** Identifies the changes of one revision, which a store must have in its history to continue a chain. */
export interface Fingerprint {
  readonly revision: number;
  /** XOR of the start of each change's SHA-256, so that their order does not matter. There may be no change. */
  readonly digest: string;
  /**
   * The digest computed without lease ids, which `shards grow` rewrites in the history. Present only if it differs from
   * `digest`, and the position has a `clock`.
   */
  readonly digestWithoutLeases?: string;
}

export type LeaseTtl = readonly [id: bigint, ttlSeconds: number];

/** The replicated clock of a store in which a key has had a deadline. */
export interface StoreClock {
  readonly timeMs: number;
  /** Whether `shards grow` has converted the deadlines to leases. If so, `timeMs` is the time of that conversion. */
  readonly isStopped: boolean;
}

export interface ClockReading extends StoreClock {
  /** A time after the clock was read, and after the segment's changes were seen. */
  readonly atMs: number;
  /** Lower bound of the store's clock at the previous segment's `completeAtMs`, or 0. */
  readonly earliestMs: number;
}

/** The point up to which a chain is complete. */
export interface Position {
  /** The chain has every change up to this revision. Shards skip revisions, so this one may have no changes. */
  readonly revision: number;
  /** The chain has every change that was committed before this time. */
  readonly completeAtMs: number;
  /**
   * Fingerprints of the last few revisions with changes, in order. In a new chain, the first may be for a revision
   * without changes. The list is empty if the chain's starting revision was compacted.
   */
  readonly fingerprints: readonly Fingerprint[];
  /** The store's clock. Absent as long as no key has had a deadline. */
  readonly clock?: ClockReading;
}

export interface Segment {
  readonly chainId: string;
  /** Sequence number in the chain, from 1 and without gaps. */
  readonly number: number;
  readonly writtenAtMs: number;
  /** Revision of the previous segment's position. In the first segment, the chain's starting revision. */
  readonly previousRevision: number;
  /** The chain's position after this segment. */
  readonly position: Position;
  /** The commits, in revision order. Empty in a segment that only records the position. */
  readonly commits: readonly Commit[];
  /**
   * TTLs of the leases that changes refer to for the first time, except those that ended before the uploader could look
   * them up.
   */
  readonly leases: readonly LeaseTtl[];
}

/** A piece of a full backup. */
export interface Part {
  readonly chainId: string;
  /** The name of the full backup. */
  readonly backup: string;
  /** Sequence number in the full backup, from 1. */
  readonly number: number;
  /** The latest version of each key, in no order, as an encoded `KeyValue`. */
  readonly keys: readonly Uint8Array[];
  readonly leases: readonly LeaseTtl[];
  /** The users and roles. At most one part of a full backup has them, and the others have null. */
  readonly users: Users | null;
}

/**
 * The retention setting of a full backup. A store without a setting writes none. It is an object of its own, because
 * releases before 0.11 refuse a part or a manifest with another field.
 */
export interface RetentionRecord {
  readonly chainId: string;
  readonly backup: string;
  readonly policy: RetentionPolicy;
}

/** Completes a full backup. It is written after the parts, and after the chain has reached `revision`. */
export interface Manifest {
  readonly chainId: string;
  readonly backup: string;
  /**
   * The segment from which a restore replays changes. It exists, and no earlier segment has a change after `revision`.
   */
  readonly firstSegment: number;
  readonly revision: number;
  /** A time at which `revision` had been committed. */
  readonly takenAtMs: number;
  readonly parts: number;
  readonly keys: number;
  /** Total size of the parts, as stored. */
  readonly bytes: number;
  /**
   * Version of the users and roles, which changes whenever they do. It is read before the snapshot, so the parts may
   * have newer users.
   */
  readonly authVersion: string;
  /** The clock at `revision`. Absent if no key had had a deadline. */
  readonly clock?: StoreClock;
}

/**
 * Records the version of the store's users and roles, because segments do not contain them. A record is written before
 * the next segment when they change. Each full backup also has a record under its own name, which preserves its version
 * if the manifest is damaged or was never written. Releases before 0.11 ignore these objects, and write none.
 */
export interface UsersRecord {
  readonly chainId: string;
  /** The record's name, which begins with the number of the next segment. */
  readonly name: string;
  /**
   * Version of the users and roles. Null if the store did not respond, in which case the next segment may follow an
   * undetected change.
   */
  readonly authVersion: string | null;
  /** The version in the chain's earlier records, or null if those were unreadable or disagreed. */
  readonly previousVersion: string | null;
  /** Up to this revision and `untilMs`, the store's users had no later version than `previousVersion`. */
  readonly untilRevision: number;
  readonly untilMs: number;
}

/**
 * Records that a store with the chain's id was refused, because it lacked the changes up to a segment. Only the object's
 * existence matters, so damage does not end a refusal. Releases before 0.11 ignore these objects, and write none.
 */
export interface Refusal {
  readonly chainId: string;
  /** The chain's last segment at the time of the refusal. */
  readonly segment: number;
}

/**
 * Returns whether a record shows that the users differ from those in a full backup. A restore would refuse that backup,
 * so the uploader takes a new one.
 */
export function showsOtherUsers({ authVersion }: UsersRecord, backup: Manifest): boolean {
  return authVersion !== null && authVersion !== backup.authVersion;
}

/** Interval between full backups, which bounds the number of segments that a restore reads. */
export const FULL_BACKUP_INTERVAL_MS: number = DAY_MS;

const CHAIN_ID = { chainId: ['chainId', text] } as const;
const leasesV1 = list(tuple<LeaseTtl>(bigint, count));

export const chainStartV1: Schema<ChainStart> = record<ChainStart>({
  ...CHAIN_ID,
  storeId: ['storeId', text],
  cause: ['cause', oneOf('first', 'gap', 'fork', 'takeover')],
  startedAtMs: ['startedAtMs', count],
});

const commitV1 = record<Commit>({
  revision: ['revision', count],
  afterMs: ['afterMs', count],
  seenAtMs: ['seenAtMs', count],
  offset: ['offset', count],
  isComplete: ['isComplete', flag],
  changes: ['changes', list(bytes)],
});

const fingerprintV1 = record<Fingerprint>({
  revision: ['revision', count],
  digest: ['digest', text],
  digestWithoutLeases: ['digestWithoutLeases', optional(text)],
});

const CLOCK_FIELDS = { timeMs: ['timeMs', count], isStopped: ['isStopped', flag] } as const;
const clockReadingV2 = record<ClockReading>({
  ...CLOCK_FIELDS,
  atMs: ['atMs', count],
  earliestMs: ['earliestMs', count],
});

const positionV1 = record<Position>({
  revision: ['revision', count],
  completeAtMs: ['completeAtMs', count],
  fingerprints: ['fingerprints', list(fingerprintV1)],
  clock: ['clock', optional(clockReadingV2)],
});

export const segmentV1: Schema<Segment> = record<Segment>({
  ...CHAIN_ID,
  number: ['number', count],
  writtenAtMs: ['writtenAtMs', count],
  previousRevision: ['previousRevision', count],
  position: ['position', positionV1],
  commits: ['commits', list(commitV1)],
  leases: ['leases', leasesV1],
});

export const partV1: Schema<Part> = record<Part>({
  ...CHAIN_ID,
  backup: ['backup', text],
  number: ['number', count],
  keys: ['keys', list(bytes)],
  leases: ['leases', leasesV1],
  users: ['users', nullable(usersRowV6)],
});

export const retentionRecordV1: Schema<RetentionRecord> = record<RetentionRecord>({
  ...CHAIN_ID,
  backup: ['backup', text],
  policy: ['policy', retentionV12],
});

export const manifestV1: Schema<Manifest> = record<Manifest>({
  ...CHAIN_ID,
  backup: ['backup', text],
  firstSegment: ['firstSegment', count],
  revision: ['revision', count],
  takenAtMs: ['takenAtMs', count],
  parts: ['parts', count],
  keys: ['keys', count],
  bytes: ['bytes', count],
  authVersion: ['authVersion', text],
  clock: ['clock', optional(record<StoreClock>(CLOCK_FIELDS))],
});

export const usersRecordV1: Schema<UsersRecord> = record<UsersRecord>({
  ...CHAIN_ID,
  name: ['name', text],
  authVersion: ['authVersion', nullable(text)],
  previousVersion: ['previousVersion', nullable(text)],
  untilRevision: ['untilRevision', count],
  untilMs: ['untilMs', count],
});

export const refusalV1: Schema<Refusal> = record<Refusal>({ ...CHAIN_ID, segment: ['segment', count] });

/** Returns the envelope version for a manifest, or for the segment with this position. */
export function versionOf({ clock }: Manifest | Position): Version {
  return clock === undefined ? 1 : 2;
}

/** Encodes a small object. It is compressed in the caller's thread. */
export async function encodeObject<T>(schema: Schema<T>, value: T, version: Version = 1): Promise<Uint8Array> {
  return seal(encodeStored(schema, value), version);
}

/** Encodes a large object. It is compressed in the destination's thread, if there is one. */
export async function encodeLargeObject<T>(
  schema: Schema<T>,
  value: T,
  destination: Destination,
  signal: AbortSignal,
  version: Version = 1,
): Promise<Uint8Array> {
  const body = encodeStored(schema, value);
  return destination.seal?.(body, version, signal) ?? seal(body, version);
}

/**
 * @param what  how messages refer to the object
 * @throws BackupError  `backupDamaged`, or `backupFormat` for an object of a later version
 */
export async function decodeObject<T>(schema: Schema<T>, object: Uint8Array, what: string): Promise<T> {
  const stored = unseal(object, what, decode);
  const mismatch = schema.check(stored, 'refuse');
  if (mismatch !== null) throw damagedObject(what, describeMismatch(mismatch));
  return schema.load(stored);
}

export function isDamage(error: unknown): error is BackupError {
  return error instanceof BackupError && error.code === 'backupDamaged';
}

/** Resolves with the error, instead of rejecting, if an object that the read needs is missing or damaged. */
export function orDamage<T>(read: Promise<T>): Promise<T | BackupError> {
  return read.catch((error) => (isDamage(error) ? error : Promise.reject(error)));
}
