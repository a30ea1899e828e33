import type { NodeId } from '../../../kernel/address.ts';
import { hash } from '../../../kernel/data/hash.ts';
import { VERSION } from '../../../kernel/version.ts';
import type { Membership } from '../../../replication/membership/membership.ts';
import { formatEndpoint } from '../../../runtimes/host/net/endpoint.ts';
import type {
  CertificateExpiry,
  MemberDescription,
  MemberDisk,
  MemberStatus,
  Reachability,
  StalledDisk,
} from '../../api/member-status.ts';
import { activeCorruptAlarms } from '../../sharding/core/corrupt-alarms.ts';
import type { CoreReplica } from '../../sharding/core/replica.ts';
import { describeAbsentDomain } from '../../sharding/leader-preference/describe.ts';
import { findFullGroups } from '../../sharding/placement/disk-budget.ts';
import type { Overview } from '../../sharding/placement/messages.ts';
import { findUnderReplicated } from '../../sharding/placement/under-replication.ts';
import type { KeyspaceStats, MemberContext } from '../keyspace/keyspace.ts';
import type { DataDisk, DiskSpaceMonitor } from '../maintenance/disk-space.ts';
import type { HistoryUsage } from '../maintenance/history-usage.ts';
import type { RetentionSetting } from '../maintenance/retention-setting.ts';
import type { DiskReport } from './disk-stall.ts';
import type { MemberOptions } from './options.ts';
import type { Replicas } from './replicas.ts';

interface StatusSources {
  readonly options: MemberOptions;
  readonly node: MemberContext['node'];
  readonly replica: CoreReplica;
  readonly keyspace: KeyspaceStats;
  readonly disk: DataDisk | null;
  readonly diskSpace: DiskSpaceMonitor | null;
  readonly stalledDisk: StalledDisk | null;
  readonly responseBytes: number;
  readonly history: HistoryUsage;
  readonly retention: RetentionSetting;
  readonly replicas: Pick<Replicas, 'damaged'>;
  readonly lastBackupServedAtMs: number | null;
  readonly backup: MemberStatus['backup'];
  readonly awaitedMembers: readonly NodeId[];
  readonly reachabilityOf: (peer: NodeId) => Reachability;
  readonly reportedDiskOf: (peer: NodeId) => DiskReport | undefined;
}

/**
 * Returns the core's leader. Returns null at once if the member has isolated itself, although its replica takes seconds
 * to notice.
 */
export function knownLeader({ node, core }: Pick<MemberContext, 'node' | 'core'>): NodeId | null {
  return node.isCutOff ? null : core.election.leader;
}

export function memberStatus(sources: StatusSources): MemberStatus {
  const { options, replica, keyspace, disk, diskSpace, responseBytes, history, replicas } = sources;
  const { lastBackupServedAtMs, backup, awaitedMembers, reachabilityOf } = sources;
  const { current: keepHistory, exists: hasRetentionSetting } = sources.retention;
  const { name, joins = '', quotaBytes = 0 } = options;
  const { acceptor, learner, machine } = replica;
  const { membership } = learner;
  const deadlinesConvertedAtMs = machine.isSharded ? machine.state.convertedAtMs : undefined;
  const { revision, compactRevision, bytes } = keyspace.stats();
  const leader = knownLeader({ node: sources.node, core: replica });
  const peers = [...membership.voters, ...membership.learners].filter((node) => node !== name);
  const stalledDisks = findStalledDisks(peers, sources);
  const { size: groups } = machine.state.map.groups;
  const unwritableGroups = findUnwritable(keyspace);
  const absentLeaderDomain = describeAbsentDomain(replica);
  const describe = (node: NodeId, isLearner: boolean): MemberDescription =>
    describeMember(node, isLearner, node === name ? 'reachable' : reachabilityOf(node), membership);
  return {
    clusterId: BigInt(`0x0${membership.cluster || joins}`),
    memberId: memberId(membership.cluster, name),
    name,
    members: [
      ...membership.voters.map((node) => describe(node, false)),
      ...membership.learners.map((node) => describe(node, true)),
    ],
    removed: membership.removed,
    leader,
    leaderId: leader === null ? 0n : memberId(membership.cluster, leader),
    round: acceptor.promised.round,
    chosenSlot: learner.chosen,
    appliedSlot: learner.chosen,
    revision,
    compactRevision,
    isFull: replica.isFull || machine.alarms.length > 0 || unwritableGroups.some(({ isFull }) => isFull),
    alarms: machine.alarms,
    ...describeCorruptAlarms(replica),
    quotaBytes,
    // A getter, so that the file sizes are read only on demand: that takes system calls, and the status is built for
    // every failed call and every health check.
    get storageBytes() {
      return disk === null ? bytes : Math.max(disk.storageBytes(), machine.versions.bytes);
    },
    storageBytesInUse: bytes,
    sessions: learner.sessions.sessions.size,
    sessionBytes: learner.sessions.bytes,
    answerBytes: responseBytes,
    ...(groups > 0 && { groups, leaderlessGroups: keyspace.leaderless.size }),
    ...(unwritableGroups.length > 0 && { unwritableGroups }),
    ...(keyspace.overview?.blockedTransfers && { blockedTransfers: keyspace.overview.blockedTransfers }),
    ...describeUnderReplication(keyspace.overview),
    ...(machine.state.restore !== undefined && { isRestoring: true }),
    ...(machine.state.recovery !== undefined && { isRecovering: true }),
    ...(stalledDisks.length > 0 && { stalledDisks }),
    ...(absentLeaderDomain !== null && { absentLeaderDomain }),
    ...(awaitedMembers.length > 0 && { awaitedMembers }),
    version: VERSION,
    ...(keepHistory !== undefined && { keepHistory }),
    ...(hasRetentionSetting && { hasRetentionSetting }),
    ...(deadlinesConvertedAtMs !== undefined && { deadlinesConvertedAtMs }),
    ...(lastBackupServedAtMs !== null && { lastBackupServedAtMs }),
    ...(backup !== undefined && { backup }),
    // These read files or all replicas, and are getters for the same reason as `storageBytes`.
    get certificates() {
      return certificatesOf(options, Boolean(membership.addresses.get(name)?.peer));
    },
    get damagedReplicas() {
      return replicas.damaged;
    },
    get leases() {
      return keyspace.leases || undefined;
    },
    get historyBytes() {
      return history.bytes;
    },
    get isMostlyHistory() {
      return history.isExcessive;
    },
    get disk() {
      return diskSpace?.status;
    },
    get otherDisks() {
      return peers.flatMap((peer) => findDisk(peer, sources) ?? []);
    },
  };
}

function findStalledDisks(peers: readonly NodeId[], sources: StatusSources): StalledDisk[] {
  const { stalledDisk, reachabilityOf, reportedDiskOf } = sources;
  const others = peers.flatMap((member) => {
    const stall = reportedDiskOf(member)?.stall;
    if (stall === undefined || reachabilityOf(member) === 'unreachable') return [];
    return { member, stalledMs: stall.stalledMs, isCutOff: stall.isCutOff };
  });
  return stalledDisk === null ? others : [stalledDisk, ...others];
}

function findDisk(member: NodeId, { reachabilityOf, reportedDiskOf }: StatusSources): MemberDisk | undefined {
  const { freeBytes, isLow = false } = reportedDiskOf(member) ?? {};
  return freeBytes === undefined || reachabilityOf(member) === 'unreachable' ? undefined : { member, freeBytes, isLow };
}

function certificatesOf({ tls, clientTls = tls }: MemberOptions, hasPeerPort: boolean): CertificateExpiry[] {
  const client = clientTls?.credentials.expiry();
  const peer = clientTls === tls ? (hasPeerPort ? client : undefined) : tls?.credentials.expiry();
  const firstOf = (field: 'authorityMs' | 'revocationListMs'): number | null => {
    const times = [client, peer].flatMap((expiry) => expiry?.[field] ?? []);
    return times.length === 0 ? null : Math.min(...times);
  };
  const times = [
    ['client', client?.certificateMs ?? null],
    ['peer', peer?.certificateMs ?? null],
    ['ca', firstOf('authorityMs')],
    ['crl', firstOf('revocationListMs')],
  ] as const;
  return times.flatMap(([kind, expiresAtMs]) => (expiresAtMs === null ? [] : [{ kind, expiresAtMs }]));
}

function describeCorruptAlarms({ machine, learner }: CoreReplica): Pick<MemberStatus, 'corruptReplicas'> {
  const alarms = activeCorruptAlarms(machine.corruptAlarms, learner.membership);
  if (alarms.length === 0) return {};
  return { corruptReplicas: alarms.map(({ node, group, isQuarantined }) => ({ member: node, group, isQuarantined })) };
}

function findUnwritable({ overview, leaderless }: KeyspaceStats): NonNullable<MemberStatus['unwritableGroups']> {
  if (overview === null) return [];
  const silent = overview.nodes.filter(({ health }) => health !== 'live').map(({ node }) => node);
  return [
    ...overview.groups
      .filter(({ group }) => leaderless.has(group))
      .map(({ group, replicas }) => ({
        group,
        isFull: false,
        nodes: silent.filter((node) => replicas.includes(node)),
      })),
    ...findFullGroups(overview).map((full) => ({ ...full, isFull: true })),
  ];
}

function describeUnderReplication(
  overview: Overview | null,
): Pick<MemberStatus, 'underReplicatedGroups' | 'replicationFactor'> {
  if (overview === null) return {};
  const { length } = findUnderReplicated(overview);
  return length === 0 ? {} : { underReplicatedGroups: length, replicationFactor: overview.settings.replicas };
}

function describeMember(
  name: NodeId,
  learner: boolean,
  reachability: Reachability,
  { cluster, addresses, joining, successors }: Membership,
): MemberDescription {
  const { peer = null, client = '', advertised, instance } = addresses.get(name) ?? {};
  const predecessor = successors?.get(name)?.predecessor;
  const peerAddress = peer === null ? '' : formatEndpoint(peer);
  return {
    id: memberId(cluster, name),
    name,
    peerAddress,
    clientAddress: client,
    learner,
    ...(learner && joining.has(name) && { isJoining: true }),
    reachability,
    ...(advertised && { advertised }),
    ...(instance && { instance }),
    ...(predecessor && { predecessor }),
  };
}

/** Derives a stable, non-zero 63-bit id from the cluster id and the member's name. etcd's clients expect numeric ids. */
function memberId(...names: readonly string[]): bigint {
  const { high, low } = hash(names);
  const id = ((BigInt(high >>> 0) << 32n) | BigInt(low >>> 0)) & 0x7fff_ffff_ffff_ffffn;
  return id === 0n ? 1n : id;
}
