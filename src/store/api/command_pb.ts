// Generated from proto/store/command.proto by scripts/generate-wire.ts (npm run wire). Do not edit.
import { Permission } from './auth_pb.ts';
import { message, read, type Codec, type UnionCodec, union, write } from './codec.ts';
import { ResponseHeader } from './header_pb.ts';
import {
  CompactRequest, CompactResponse, DeleteRequest, DeleteResponse, PutRequest, PutResponse, RangeRequest, RangeResponse,
  TxnRequest, TxnResponse
} from './kv_pb.ts';
import {
  LeaseGrantRequest, LeaseGrantResponse, LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseRevokeRequest,
  LeaseRevokeResponse, LeaseTimeToLiveRequest, LeaseTimeToLiveResponse, LeasesRequest, LeasesResponse
} from './lease_pb.ts';

export type StoreRequest =
  RangeRequest | PutRequest | DeleteRequest | TxnRequest | CompactRequest | IncrementRequest | LeaseGrantRequest |
  LeaseRevokeRequest | LeaseKeepAliveRequest | LeaseTimeToLiveRequest | LeasesRequest | SetAlarmRequest | AuthRequest;
export const StoreRequest: UnionCodec<StoreRequest> = union('StoreRequest', () => ({
  range: [1, RangeRequest], put: [2, PutRequest], delete: [3, DeleteRequest], txn: [4, TxnRequest],
  compact: [5, CompactRequest], increment: [6, IncrementRequest], leaseGrant: [7, LeaseGrantRequest],
  leaseRevoke: [8, LeaseRevokeRequest], leaseKeepAlive: [9, LeaseKeepAliveRequest],
  leaseTimeToLive: [10, LeaseTimeToLiveRequest], leases: [11, LeasesRequest], setAlarm: [15, SetAlarmRequest],
  auth: [14, AuthRequest]
}));

export type StoreResponse =
  RangeResponse | PutResponse | DeleteResponse | TxnResponse | CompactResponse | IncrementResponse | StoreRefusal |
  LeaseGrantResponse | LeaseRevokeResponse | LeaseKeepAliveResponse | LeaseTimeToLiveResponse | LeasesResponse |
  SetAlarmResponse | AuthResponse;
export const StoreResponse: UnionCodec<StoreResponse> = union('StoreResponse', () => ({
  range: [1, RangeResponse], put: [2, PutResponse], delete: [3, DeleteResponse], txn: [4, TxnResponse],
  compact: [5, CompactResponse], increment: [6, IncrementResponse], refused: [7, StoreRefusal],
  leaseGrant: [8, LeaseGrantResponse], leaseRevoke: [9, LeaseRevokeResponse],
  leaseKeepAlive: [10, LeaseKeepAliveResponse], leaseTimeToLive: [11, LeaseTimeToLiveResponse],
  leases: [12, LeasesResponse], setAlarm: [15, SetAlarmResponse], auth: [14, AuthResponse]
}));

export const StoreErrorCode = [
  'compacted', 'futureRevision', 'duplicateKey', 'tooManyOperations', 'emptyKey', 'requestTooLarge', 'keyNotFound',
  'valueProvided', 'leaseProvided', 'leaseNotFound', 'invalidSortOption', 'notANumber', 'numberTooLarge',
  'malformedRequest', 'noSpace', 'leaseExists', 'leaseTtlTooLarge', 'tooManyLeases', 'damagedRow', 'noUser',
  'wrongPassword', 'invalidToken', 'permissionDenied', 'authOff', 'userExists', 'userNotFound', 'roleExists',
  'roleNotFound', 'emptyRole', 'roleNotGranted', 'emptyPermission', 'permissionNotGranted', 'noRootUser', 'noRootRole',
  'rootNeeded', 'moved', 'restoring'
] as const;
export type StoreErrorCode = (typeof StoreErrorCode)[number];

/** A rejected request, which changed nothing. The code names are Coterie's; the conditions and messages follow etcd. */
export interface StoreRefusal { readonly type: 'refused'; readonly code: StoreErrorCode; readonly message: string }
export const StoreRefusal: Codec<StoreRefusal> = message(
  () => ({ type: 'refused', code: read.name(1, StoreErrorCode, 'code'), message: read.text(2) }),
  (m) => { write.text(2, m.message); write.name(1, StoreErrorCode, m.code, 'code'); },
);

export const AuthAction = [
  'logIn', 'enable', 'disable', 'addUser', 'setPassword', 'deleteUser', 'grantRole', 'revokeRole', 'addRole',
  'deleteRole', 'grantPermission', 'revokePermission', 'renewToken'
] as const;
export type AuthAction = (typeof AuthAction)[number];

/**
 * Changes users or roles, or records or renews a login token. Only members create these, so that passwords stay out of
 * the log.
 */
export interface AuthRequest {
  readonly type: 'auth';
  readonly action: AuthAction;
  readonly user: string;
  readonly role: string;
  readonly permission: Permission | null;
  /** Hash of the password or token. */
  readonly hash: string;
  /** For a login: the version of the password that was verified. `ttl_ms` is the token's TTL. */
  readonly stamp: number;
  readonly ttlMs: number;
}
export const AuthRequest: Codec<AuthRequest> = message(() => ({
  type: 'auth', action: read.name(1, AuthAction, 'action'), user: read.text(2), role: read.text(3),
  permission: read.one(4, Permission), hash: read.text(5), stamp: read.whole(6), ttlMs: read.whole(7)
}), (m) => {
  write.whole(7, m.ttlMs); write.whole(6, m.stamp); write.text(5, m.hash); write.one(4, Permission, m.permission);
  write.text(3, m.role); write.text(2, m.user); write.name(1, AuthAction, m.action, 'action');
});

export interface AuthResponse extends ResponseHeader { readonly type: 'auth' }
export const AuthResponse: Codec<AuthResponse> = message(
  () => ({ type: 'auth', ...read.header(1, ResponseHeader) }),
  (m) => write.header(1, ResponseHeader, m),
);

/**
 * The principal of a query, appended to the encoded StoreRequest. Their field numbers differ, so both decode from the
 * same bytes.
 */
export interface Asker { readonly principal: string }
export const Asker: Codec<Asker> = message(() => ({ principal: read.text(100) }), (m) => write.text(100, m.principal));

/**
 * Atomically adds to a key that holds a signed 64-bit integer as decimal text. A missing key counts as 0. This is a
 * Coterie extension; etcd's clients need a compare-and-swap loop instead.
 */
export interface IncrementRequest {
  readonly type: 'increment';
  readonly key: Uint8Array;
  readonly by: bigint;
  /** Refuses a result that a double cannot hold exactly. */
  readonly safeInteger: boolean;
  /** Refuses a missing key. */
  readonly mustExist: boolean;
}
export const IncrementRequest: Codec<IncrementRequest> = message(() => ({
  type: 'increment', key: read.bytes(1), by: read.int64(2), safeInteger: read.bool(3), mustExist: read.bool(4)
}), (m) => {
  write.bool(4, m.mustExist); write.bool(3, m.safeInteger); write.int64(2, m.by); write.bytes(1, m.key);
});

export interface IncrementResponse extends ResponseHeader {
  readonly type: 'increment';
  /** The value after the increment. */
  readonly value: bigint;
}
export const IncrementResponse: Codec<IncrementResponse> = message(
  () => ({ type: 'increment', ...read.header(1, ResponseHeader), value: read.int64(2) }),
  (m) => { write.int64(2, m.value); write.header(1, ResponseHeader, m); },
);

/** Raises or disarms a member's NOSPACE alarm. */
export interface SetAlarmRequest { readonly type: 'setAlarm'; readonly member: bigint; readonly raised: boolean }
export const SetAlarmRequest: Codec<SetAlarmRequest> = message(
  () => ({ type: 'setAlarm', member: read.uint64(1), raised: read.bool(2) }),
  (m) => { write.bool(2, m.raised); write.uint64(1, m.member); },
);

export interface SetAlarmResponse extends ResponseHeader { readonly type: 'setAlarm' }
export const SetAlarmResponse: Codec<SetAlarmResponse> = message(
  () => ({ type: 'setAlarm', ...read.header(1, ResponseHeader) }),
  (m) => write.header(1, ResponseHeader, m),
);

/** The stored progress of the background removal of compacted history. */
export interface CompactionProgress {
  /** Oldest readable revision, or -1 before the first compaction. */
  readonly revision: number;
  /** The row at which the removal resumes. */
  readonly cursor: Uint8Array;
  /** Time on the replicated clock at which the removal resumes even if there are no writes. */
  readonly wakeAtMs: number;
  /** Work done beyond the removal's budget, which is deducted from later steps. */
  readonly owedBytes: number;
}
export const CompactionProgress: Codec<CompactionProgress> = message(() => ({
  revision: read.whole(1), cursor: read.bytes(2), wakeAtMs: read.whole(3), owedBytes: read.whole(4)
}), (m) => {
  write.whole(4, m.owedBytes); write.whole(3, m.wakeAtMs); write.bytes(2, m.cursor); write.whole(1, m.revision);
});

/** A command that only a leader proposes, from format 7 on. Its field numbers are not those of a StoreRequest. */
export interface InternalCommand {
  readonly leaseCheckpoints: LeaseCheckpoints | null;
  /** From format 12 on: reserves the ids of deadlines, unless a lease has one of them. */
  readonly enableDeadlines: boolean;
  /** From format 12 on: deletes one batch of the keys whose deadlines have passed. */
  readonly expireKeys: boolean;
}
export const InternalCommand: Codec<InternalCommand> = message(() => ({
  leaseCheckpoints: read.one(100, LeaseCheckpoints), enableDeadlines: read.bool(101), expireKeys: read.bool(102)
}), (m) => {
  write.bool(102, m.expireKeys); write.bool(101, m.enableDeadlines);
  write.one(100, LeaseCheckpoints, m.leaseCheckpoints);
});

/** An empty list only advances the replicated clock. */
export interface LeaseCheckpoints { readonly leases: readonly LeaseCheckpoint[] }
export const LeaseCheckpoints: Codec<LeaseCheckpoints> = message(
  () => ({ leases: read.list(1, LeaseCheckpoint) }),
  (m) => write.list(1, LeaseCheckpoint, m.leases),
);

/** When a lease expires unless it is renewed. It is both a command and the row that the command writes. */
export interface LeaseCheckpoint {
  readonly id: bigint;
  /** The log slot that granted the lease. It distinguishes leases that reuse an id. */
  readonly grantedAt: number;
  /** Expiry time on the replicated clock. 0 clears the checkpoint. */
  readonly expiresAtMs: number;
}
export const LeaseCheckpoint: Codec<LeaseCheckpoint> = message(
  () => ({ id: read.int64(1), grantedAt: read.whole(2), expiresAtMs: read.whole(3) }),
  (m) => { write.whole(3, m.expiresAtMs); write.whole(2, m.grantedAt); write.int64(1, m.id); },
);
