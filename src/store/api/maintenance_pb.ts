// Generated from proto/store/maintenance.proto by scripts/generate-wire.ts (npm run wire). Do not edit.
import { TEXT, message, method, read, type Codec, type Method, write } from './codec.ts';
import { Done, Empty, ResponseHeader } from './header_pb.ts';

export const AlarmAction = ['get', 'activate', 'deactivate'] as const;
export type AlarmAction = (typeof AlarmAction)[number];

export const AlarmType = ['all', 'noSpace', 'corrupt'] as const;
export type AlarmType = (typeof AlarmType)[number];

export interface AlarmRequest {
  readonly action: AlarmAction;
  /** A member id, or 0 for all members. */
  readonly member: bigint;
  readonly alarm: AlarmType;
}
export const AlarmRequest: Codec<AlarmRequest> = message(() => ({
  action: read.name(1, AlarmAction, 'action'), member: read.uint64(2), alarm: read.name(3, AlarmType, 'alarm')
}), (m) => {
  write.name(3, AlarmType, m.alarm, 'alarm'); write.uint64(2, m.member); write.name(1, AlarmAction, m.action, 'action');
});

export interface Alarm { readonly member: bigint; readonly alarm: AlarmType }
export const Alarm: Codec<Alarm> = message(
  () => ({ member: read.uint64(1), alarm: read.name(2, AlarmType, 'alarm') }),
  (m) => { write.name(2, AlarmType, m.alarm, 'alarm'); write.uint64(1, m.member); },
);

export interface AlarmResponse extends ResponseHeader { readonly alarms: readonly Alarm[] }
export const AlarmResponse: Codec<AlarmResponse> = message(
  () => ({ ...read.header(1, ResponseHeader), alarms: read.list(2, Alarm) }),
  (m) => { write.list(2, Alarm, m.alarms); write.header(1, ResponseHeader, m); },
);

export interface StatusResponse extends ResponseHeader {
  /** The etcd API version that the member serves. */
  readonly version: string;
  readonly storageBytes: number;
  /** 0 while there is no leader. */
  readonly leaderId: bigint;
  /** Highest log slot known to be chosen, which corresponds to etcd's Raft index. */
  readonly chosenSlot: number;
  readonly round: number;
  /** Highest log slot applied, which corresponds to etcd's applied index. */
  readonly appliedSlot: number;
  readonly errors: readonly string[];
  readonly storageBytesInUse: number;
  readonly learner: boolean;
  readonly storageVersion: string;
  /** The quota. Without one, the size to which the disk lets the store grow, or 0 for a member without a disk. */
  readonly storageBytesMax: number;
  readonly downgrade: Downgrade | null;
  /**
   * Coterie extensions: the number of client sessions, the size of their cached results, and the memory of large
   * responses in flight.
   */
  readonly sessions: number;
  readonly sessionBytes: number;
  readonly answerBytes: number;
  /** For a sharded store: the number of shards, not counting the core, and how many of them have no leader. */
  readonly groups: number;
  readonly leaderlessGroups: number;
  /** Whether a restore into this store, or a disaster recovery, has begun and not finished. */
  readonly isRestoring: boolean;
  readonly isRecovering: boolean;
  /**
   * For a sharded store: the number of groups with too few replicas, and the number of replicas that each should have.
   */
  readonly underReplicatedGroups: number;
  readonly replicationFactor: number;
  /** True if `storage_bytes_max` is not a configured quota. */
  readonly hasNoQuota: boolean;
  /** The member's release. This field and those below are new in 0.3. */
  readonly coterieVersion: string;
  /** Estimated size of the old revisions, and whether they are most of a store that nothing compacts. */
  readonly historyBytes: number;
  readonly isMostlyHistory: boolean;
  /** The retention setting. At most one of the two is not 0. */
  readonly keepHistoryMs: number;
  readonly keepHistoryRevisions: number;
  /**
   * The revisions that stay however old they are, beside `keep_history_ms`. This field and the next two are new in
   * 0.11.
   */
  readonly keepHistoryRevisionsMin: number;
  readonly keepsAllHistory: boolean;
  /** False if the fields above show only the member's option. */
  readonly hasRetentionSetting: boolean;
  /** In a sharded store whose keys had deadlines: the replicated time as of which those became leases. Otherwise 0. */
  readonly deadlinesConvertedAtMs: number;
  /**
   * When the member's certificates expire, in milliseconds since the Unix epoch, or 0 if it has no such certificate.
   */
  readonly clientCertificateExpiresAtMs: number;
  readonly peerCertificateExpiresAtMs: number;
  readonly caCertificateExpiresAtMs: number;
  /** The replicas behind the CORRUPT alarms. New in 0.4. */
  readonly corruptReplicas: readonly CorruptReplica[];
  /** For a sharded store: the groups that cannot take a write. New in 0.4. */
  readonly unwritableGroups: readonly UnwritableGroup[];
  /** For a sharded store: a description of each split or merge that waits for a group that is down. New in 0.4. */
  readonly blockedTransfers: readonly string[];
  /** The names of the members that this member can and cannot reach. Nothing is known of the others. New in 0.4. */
  readonly reachableMembers: readonly string[];
  readonly unreachableMembers: readonly string[];
  /** When the first of the member's revocation lists expires, or 0 if none does. New in 0.4. */
  readonly crlExpiresAtMs: number;
  /** This member's replicas that wait for the repair of a damaged row. New in 0.5. */
  readonly damagedReplicas: readonly DamagedReplica[];
  /** Only for the openers of a shared directory. New in 0.7. */
  readonly embedded: EmbeddedStatus | null;
  /** The disk that holds this member's data, if it has one. This field and the next two are new in 0.8. */
  readonly disk: DiskStatus | null;
  /** What this member knows of the disks of the others. */
  readonly otherDisks: readonly MemberDisk[];
  /** When this member last served a whole backup, or 0 if it has served none since it started. */
  readonly lastBackupServedAtMs: number;
  /** Only for a member that runs a continuous backup. New in 0.8. */
  readonly backup: ContinuousBackup | null;
  /** The number of leases in the store. New in 0.9. */
  readonly leases: number;
  /** The disks that hold up writes, as far as this member knows, including its own. New in 0.10. */
  readonly stalledDisks: readonly StalledDisk[];
  /** Only from a leader that finds no voter in its leader domain: the domain of each voter. New in 0.11. */
  readonly absentLeaderDomain: string;
  /** The initial members that this one waits for before it votes, because it has no data. */
  readonly awaitedMembers: readonly string[];
}
export const StatusResponse: Codec<StatusResponse> = message(() => ({
  ...read.header(1, ResponseHeader), version: read.text(2), storageBytes: read.whole(3), leaderId: read.uint64(4),
  chosenSlot: read.whole(5), round: read.whole(6), appliedSlot: read.whole(7), errors: read.list(8, TEXT),
  storageBytesInUse: read.whole(9), learner: read.bool(10), storageVersion: read.text(11),
  storageBytesMax: read.whole(12), downgrade: read.one(13, Downgrade), sessions: read.whole(100),
  sessionBytes: read.whole(101), answerBytes: read.whole(102), groups: read.whole(103),
  leaderlessGroups: read.whole(104), isRestoring: read.bool(105), isRecovering: read.bool(106),
  underReplicatedGroups: read.whole(107), replicationFactor: read.whole(108), hasNoQuota: read.bool(109),
  coterieVersion: read.text(110), historyBytes: read.whole(111), isMostlyHistory: read.bool(112),
  keepHistoryMs: read.whole(113), keepHistoryRevisions: read.whole(114), clientCertificateExpiresAtMs: read.whole(115),
  peerCertificateExpiresAtMs: read.whole(116), caCertificateExpiresAtMs: read.whole(117),
  corruptReplicas: read.list(118, CorruptReplica), unwritableGroups: read.list(119, UnwritableGroup),
  blockedTransfers: read.list(120, TEXT), reachableMembers: read.list(121, TEXT),
  unreachableMembers: read.list(122, TEXT), crlExpiresAtMs: read.whole(123),
  damagedReplicas: read.list(124, DamagedReplica), embedded: read.one(125, EmbeddedStatus),
  disk: read.one(130, DiskStatus), otherDisks: read.list(131, MemberDisk), lastBackupServedAtMs: read.whole(132),
  backup: read.one(133, ContinuousBackup), leases: read.whole(134), stalledDisks: read.list(135, StalledDisk),
  absentLeaderDomain: read.text(136), awaitedMembers: read.list(137, TEXT), keepHistoryRevisionsMin: read.whole(150),
  keepsAllHistory: read.bool(151), hasRetentionSetting: read.bool(152), deadlinesConvertedAtMs: read.whole(160)
}), (m) => {
  write.whole(160, m.deadlinesConvertedAtMs); write.bool(152, m.hasRetentionSetting);
  write.bool(151, m.keepsAllHistory); write.whole(150, m.keepHistoryRevisionsMin);
  write.list(137, TEXT, m.awaitedMembers); write.text(136, m.absentLeaderDomain);
  write.list(135, StalledDisk, m.stalledDisks); write.whole(134, m.leases); write.one(133, ContinuousBackup, m.backup);
  write.whole(132, m.lastBackupServedAtMs); write.list(131, MemberDisk, m.otherDisks);
  write.one(130, DiskStatus, m.disk); write.one(125, EmbeddedStatus, m.embedded);
  write.list(124, DamagedReplica, m.damagedReplicas); write.whole(123, m.crlExpiresAtMs);
  write.list(122, TEXT, m.unreachableMembers); write.list(121, TEXT, m.reachableMembers);
  write.list(120, TEXT, m.blockedTransfers); write.list(119, UnwritableGroup, m.unwritableGroups);
  write.list(118, CorruptReplica, m.corruptReplicas); write.whole(117, m.caCertificateExpiresAtMs);
  write.whole(116, m.peerCertificateExpiresAtMs); write.whole(115, m.clientCertificateExpiresAtMs);
  write.whole(114, m.keepHistoryRevisions); write.whole(113, m.keepHistoryMs); write.bool(112, m.isMostlyHistory);
  write.whole(111, m.historyBytes); write.text(110, m.coterieVersion); write.bool(109, m.hasNoQuota);
  write.whole(108, m.replicationFactor); write.whole(107, m.underReplicatedGroups); write.bool(106, m.isRecovering);
  write.bool(105, m.isRestoring); write.whole(104, m.leaderlessGroups); write.whole(103, m.groups);
  write.whole(102, m.answerBytes); write.whole(101, m.sessionBytes); write.whole(100, m.sessions);
  write.one(13, Downgrade, m.downgrade); write.whole(12, m.storageBytesMax); write.text(11, m.storageVersion);
  write.bool(10, m.learner); write.whole(9, m.storageBytesInUse); write.list(8, TEXT, m.errors);
  write.whole(7, m.appliedSlot); write.whole(6, m.round); write.whole(5, m.chosenSlot); write.uint64(4, m.leaderId);
  write.whole(3, m.storageBytes); write.text(2, m.version); write.header(1, ResponseHeader, m);
});

/** See `ContinuousBackupStatus`. A field that is 0 or empty is null there, except for the lag. */
export interface ContinuousBackup {
  readonly to: string;
  readonly revision: number;
  readonly lagMs: number;
  readonly error: string;
  readonly lastFullBackupAtMs: number;
}
export const ContinuousBackup: Codec<ContinuousBackup> = message(() => ({
  to: read.text(1), revision: read.whole(2), lagMs: read.whole(3), error: read.text(4),
  lastFullBackupAtMs: read.whole(5)
}), (m) => {
  write.whole(5, m.lastFullBackupAtMs); write.text(4, m.error); write.whole(3, m.lagMs); write.whole(2, m.revision);
  write.text(1, m.to);
});

/** The fields of a status that only `open()` reports. */
export interface EmbeddedStatus {
  readonly compactRevision: number;
  readonly removed: readonly string[];
  /** The ids of the members that have raised a NOSPACE alarm, in decimal. */
  readonly alarms: readonly string[];
}
export const EmbeddedStatus: Codec<EmbeddedStatus> = message(
  () => ({ compactRevision: read.whole(1), removed: read.list(2, TEXT), alarms: read.list(3, TEXT) }),
  (m) => { write.list(3, TEXT, m.alarms); write.list(2, TEXT, m.removed); write.whole(1, m.compactRevision); },
);

export interface DiskStatus { readonly freeBytes: number; readonly totalBytes: number; readonly isLow: boolean }
export const DiskStatus: Codec<DiskStatus> = message(
  () => ({ freeBytes: read.whole(1), totalBytes: read.whole(2), isLow: read.bool(3) }),
  (m) => { write.bool(3, m.isLow); write.whole(2, m.totalBytes); write.whole(1, m.freeBytes); },
);

export interface MemberDisk {
  readonly member: string;
  /** A member of 0.10 sends -1 if it knows only `is_low`. */
  readonly freeBytes: number;
  readonly isLow: boolean;
}
export const MemberDisk: Codec<MemberDisk> = message(
  () => ({ member: read.text(1), freeBytes: read.whole(2), isLow: read.bool(3) }),
  (m) => { write.bool(3, m.isLow); write.whole(2, m.freeBytes); write.text(1, m.member); },
);

export interface StalledDisk {
  readonly member: string;
  readonly stalledMs: number;
  /** Whether the member has cut itself off from its peers. */
  readonly isCutOff: boolean;
}
export const StalledDisk: Codec<StalledDisk> = message(
  () => ({ member: read.text(1), stalledMs: read.whole(2), isCutOff: read.bool(3) }),
  (m) => { write.bool(3, m.isCutOff); write.whole(2, m.stalledMs); write.text(1, m.member); },
);

export interface DamagedReplica { readonly group: number; readonly isServing: boolean }
export const DamagedReplica: Codec<DamagedReplica> = message(
  () => ({ group: read.whole(1), isServing: read.bool(2) }),
  (m) => { write.bool(2, m.isServing); write.whole(1, m.group); },
);

export interface UnwritableGroup {
  readonly group: number;
  /** True if `nodes` are low on disk space. Otherwise the group has no leader, and `nodes` do not respond. */
  readonly isFull: boolean;
  readonly nodes: readonly string[];
}
export const UnwritableGroup: Codec<UnwritableGroup> = message(
  () => ({ group: read.whole(1), isFull: read.bool(2), nodes: read.list(3, TEXT) }),
  (m) => { write.list(3, TEXT, m.nodes); write.bool(2, m.isFull); write.whole(1, m.group); },
);

export interface CorruptReplica { readonly member: string; readonly group: number; readonly isQuarantined: boolean }
export const CorruptReplica: Codec<CorruptReplica> = message(
  () => ({ member: read.text(1), group: read.whole(2), isQuarantined: read.bool(3) }),
  (m) => { write.bool(3, m.isQuarantined); write.whole(2, m.group); write.text(1, m.member); },
);

export interface Downgrade { readonly enabled: boolean; readonly targetVersion: string }
export const Downgrade: Codec<Downgrade> = message(
  () => ({ enabled: read.bool(1), targetVersion: read.text(2) }),
  (m) => { write.text(2, m.targetVersion); write.bool(1, m.enabled); },
);

export interface HashResponse extends ResponseHeader { readonly hash: number }
export const HashResponse: Codec<HashResponse> = message(
  () => ({ ...read.header(1, ResponseHeader), hash: read.whole(2) }),
  (m) => { write.whole(2, m.hash); write.header(1, ResponseHeader, m); },
);

export interface HashKVRequest {
  /** Revision to hash at, or 0 for the latest. */
  readonly revision: number;
}
export const HashKVRequest: Codec<HashKVRequest> = message(
  () => ({ revision: read.whole(1) }),
  (m) => write.whole(1, m.revision),
);

export interface HashKVResponse extends ResponseHeader {
  readonly hash: number;
  readonly compactRevision: number;
  readonly hashRevision: number;
}
export const HashKVResponse: Codec<HashKVResponse> = message(() => ({
  ...read.header(1, ResponseHeader), hash: read.whole(2), compactRevision: read.whole(3), hashRevision: read.whole(4)
}), (m) => {
  write.whole(4, m.hashRevision); write.whole(3, m.compactRevision); write.whole(2, m.hash);
  write.header(1, ResponseHeader, m);
});

export interface SnapshotPart extends ResponseHeader {
  readonly remainingBytes: number;
  readonly blob: Uint8Array;
  readonly version: string;
}
export const SnapshotPart: Codec<SnapshotPart> = message(() => ({
  ...read.header(1, ResponseHeader), remainingBytes: read.whole(2), blob: read.bytes(3), version: read.text(4)
}), (m) => {
  write.text(4, m.version); write.bytes(3, m.blob); write.whole(2, m.remainingBytes);
  write.header(1, ResponseHeader, m);
});

export interface MoveLeaderRequest { readonly target: bigint }
export const MoveLeaderRequest: Codec<MoveLeaderRequest> = message(
  () => ({ target: read.uint64(1) }),
  (m) => write.uint64(1, m.target),
);

export const DowngradeAction = ['validate', 'enable', 'cancel'] as const;
export type DowngradeAction = (typeof DowngradeAction)[number];

export interface DowngradeRequest { readonly action: DowngradeAction; readonly version: string }
export const DowngradeRequest: Codec<DowngradeRequest> = message(
  () => ({ action: read.name(1, DowngradeAction, 'action'), version: read.text(2) }),
  (m) => { write.text(2, m.version); write.name(1, DowngradeAction, m.action, 'action'); },
);

export interface DowngradeResponse extends ResponseHeader { readonly version: string }
export const DowngradeResponse: Codec<DowngradeResponse> = message(
  () => ({ ...read.header(1, ResponseHeader), version: read.text(2) }),
  (m) => { write.text(2, m.version); write.header(1, ResponseHeader, m); },
);

export const maintenanceService = {
  alarm: method('/etcdserverpb.Maintenance/Alarm', AlarmRequest, AlarmResponse) as Method<AlarmRequest, AlarmResponse>,
  status: method('/etcdserverpb.Maintenance/Status', Empty, StatusResponse) as Method<Empty, StatusResponse>,
  defragment: method('/etcdserverpb.Maintenance/Defragment', Empty, Done) as Method<Empty, Done>,
  hash: method('/etcdserverpb.Maintenance/Hash', Empty, HashResponse) as Method<Empty, HashResponse>,
  hashKV: method('/etcdserverpb.Maintenance/HashKV', HashKVRequest, HashKVResponse) as
    Method<HashKVRequest, HashKVResponse>,
  snapshot: method('/etcdserverpb.Maintenance/Snapshot', Empty, SnapshotPart, 'serverStream') as
    Method<Empty, SnapshotPart>,
  moveLeader: method('/etcdserverpb.Maintenance/MoveLeader', MoveLeaderRequest, Done) as
    Method<MoveLeaderRequest, Done>,
  downgrade: method('/etcdserverpb.Maintenance/Downgrade', DowngradeRequest, DowngradeResponse) as
    Method<DowngradeRequest, DowngradeResponse>,
};
