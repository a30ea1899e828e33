import { crc32 } from 'node:zlib';
import { encode } from '../../../kernel/data/encode.ts';
import { isError } from '../../../kernel/realms.ts';
import {
  CORRUPTION_ADVICE,
  describeStall,
  describeUnwritable,
  isQuarantinedMember,
  stallOf,
} from '../../api/calls/member-warnings.ts';
import { PageSize, readPages } from '../../api/calls/pages.ts';
import { until } from '../../api/calls/retry.ts';
import { RangeRequest, RangeResponse } from '../../api/kv_pb.ts';
import {
  type Alarm,
  type AlarmRequest,
  type DowngradeRequest,
  maintenanceService,
  type SnapshotPart,
  StatusResponse,
} from '../../api/maintenance_pb.ts';
import type { CertificateExpiry, MemberStatus, Reachability } from '../../api/member-status.ts';
import { isRefused } from '../../api/refusal.ts';
import { retentionFields } from '../../api/retention-fields.ts';
import { status as grpcStatus } from '../../api/status-codes.ts';
import { CHECKSUM_BYTES, streamBackup } from '../../backup/file/backup-file.ts';
import { TRUSTED } from '../../machine/auth/principal.ts';
import { EVERYTHING, range } from '../../machine/requests.ts';
import type { Member } from '../api.ts';
import { asFullPages } from '../keyspace/full-pages.ts';
import { changeCorruptAlarms } from '../maintenance/corrupt-alarms.ts';
import { Failure, refusalFailure, timedOut } from './failure.ts';
import { memberHeader } from './header.ts';
import { appearsAsLearner, waitForPromotions } from './joining.ts';
import type { Caller, ServiceRegistry } from './registry.ts';
import { isOwnClient } from './user-agent.ts';

/**
 * The etcd API version that a member reports. Clients parse it as a semantic version, and some use it to detect
 * features. Coterie's own version is in the field `coterieVersion` of the Status response.
 */
export const ETCD_API_VERSION = '3.7.0';
/**
 * The etcd storage schema version that a member reports. etcd rejects a snapshot whose version is newer than its own.
 */
export const ETCD_STORAGE_VERSION = '3.6.0';

const DISKS_ARE_FULL = new Failure(
  grpcStatus.FAILED_PRECONDITION,
  'coterie: cannot disarm NOSPACE while the disks are full: the alarm clears automatically once a compaction has ' +
    'freed enough pages, or you have freed some disk space',
);
/** How long a request to disarm NOSPACE waits for a compaction to free disk space. etcdctl gives up after 5 s. */
const DISK_SPACE_TIMEOUT_MS = 4_000;
const CORRUPT_IS_AUTOMATIC = new Failure(
  grpcStatus.UNIMPLEMENTED,
  'coterie: a client cannot raise the CORRUPT alarm: members raise it when their data differs',
);
const IS_QUARANTINED = new Failure(
  grpcStatus.FAILED_PRECONDITION,
  `coterie: cannot disarm CORRUPT for a member whose data differs from the majority's: the alarm clears when that member is removed, or a shard's replica is discarded. ${CORRUPTION_ADVICE}`,
);

const NOT_LEADER = new Failure(grpcStatus.FAILED_PRECONDITION, 'etcdserver: not leader');
const BAD_TRANSFEREE = new Failure(grpcStatus.FAILED_PRECONDITION, 'etcdserver: bad leader transferee');
const TRANSFER_TIMED_OUT = new Failure(
  grpcStatus.UNAVAILABLE,
  'etcdserver: request timed out, leader transfer took too long',
);

/** Streams the file that a caller of Snapshot gets. The last chunk is its checksum, as etcdctl expects. */
export type SnapshotWriter = (member: Member, caller: Pick<Caller, 'headers' | 'signal'>) => AsyncIterable<Uint8Array>;

export interface MaintenanceOptions {
  /** Default: every caller of Snapshot gets a backup in Coterie's format. */
  readonly writeSnapshot?: SnapshotWriter | undefined;
  /** Whether Status reports to etcd's clients a database size that is comparable with the quota. Default: false. */
  readonly reportsQuotaSize?: boolean | undefined;
}

/** Fraction of the caller's timeout that the history estimate may use. The rest is for delivering the response. */
const ESTIMATE_SHARE_OF_TIMEOUT = 2 / 3;

/**
 * Refreshes the history estimate within the caller's timeout, because tools treat a slow Status as a dead member. If
 * sampling a cold store takes longer, the response has the previous estimate. Skipped for etcd's tools, which do not
 * know the field.
 */
async function waitForHistoryEstimate(member: Member, { headers, timeoutMs }: Caller): Promise<void> {
  if (!isOwnClient(headers)) return;
  if (timeoutMs === undefined) return member.estimateHistory();
  const late = Promise.withResolvers<void>();
  const cancelTimer = member.environment.setTimer(ESTIMATE_SHARE_OF_TIMEOUT * timeoutMs, late.resolve);
  await Promise.race([member.estimateHistory(), late.promise]).finally(cancelTimer);
}

/** Serves etcd's Maintenance service. */
export function serveMaintenance(
  registry: ServiceRegistry,
  member: Member,
  { writeSnapshot = streamBackup, reportsQuotaSize = false }: MaintenanceOptions,
): void {
  registry.unary(maintenanceService.status, async (_request, caller) => {
    await Promise.all([member.refresh(), waitForHistoryEstimate(member, caller)]);
    const status = member.status();
    const embedded = caller.origin.principal === TRUSTED ? embeddedStatus(status) : null;
    // etcd's tools compare `dbSize` with the quota, which does not count file overhead. They also read `dbSize` minus
    // the size in use as the space that a defragmentation frees.
    const isForEtcdTool = reportsQuotaSize && !isOwnClient(caller.headers);
    const totalBytes = isForEtcdTool ? status.storageBytesInUse + member.reusableBytes : status.storageBytes;
    return { ...statusResponse(status, totalBytes, member.diskSpace), embedded };
  });
  registry.unary(maintenanceService.alarm, async (request, caller) => {
    const alarms = await handleAlarm(member, request, caller);
    const status = member.status();
    return alarms instanceof Failure ? alarms : { ...memberHeader(status), revision: status.revision, alarms };
  });
  registry.serverStream(maintenanceService.snapshot, async function* (_request, caller) {
    yield* snapshotParts(member, writeSnapshot(member, caller));
    if (!caller.signal.aborted) member.onBackupServed();
  });
  // Unlike HashKV, this hash covers history, leases and users. Members agree on it only while no write or compaction is
  // running.
  registry.unary(maintenanceService.hash, async (_request, { signal }) => {
    using state = await member.pin();
    let hash = 0;
    for await (const page of asFullPages(state.pages)) {
      signal.throwIfAborted();
      hash = crc32(encode(page), hash);
    }
    return { ...memberHeader(member.status()), revision: state.revision, hash };
  });
  registry.unary(maintenanceService.defragment, async () => {
    try {
      await member.reclaim();
    } catch (error) {
      if (!(isError(error) && 'code' in error && error.code === 'ENOSPC')) throw error;
      return new Failure(grpcStatus.FAILED_PRECONDITION, `coterie: cannot defragment: ${error.message}`);
    }
    return { ...memberHeader(member.status()), revision: member.status().revision };
  });
  registry.unary(maintenanceService.moveLeader, async ({ target }) => {
    await waitForPromotions(member);
    const { leaderId, memberId, members } = member.status();
    if (leaderId !== memberId) return NOT_LEADER;
    const transferee = members.find(({ id, learner }) => id === target && !learner);
    if (transferee === undefined) return BAD_TRANSFEREE;
    await member.transferLeadership(transferee.name);
    const status = member.status();
    return status.leaderId === target ? { ...memberHeader(status), revision: status.revision } : TRANSFER_TIMED_OUT;
  });
  registry.unary(maintenanceService.downgrade, refuseDowngrade);
  // Equal hashes at one revision mean equal keys and values. The hash is not comparable with that of an etcd server.
  registry.unary(maintenanceService.hashKV, async (request, { signal }) => {
    const everything = RangeRequest.of({ ...EVERYTHING, revision: request.revision, stale: true, uncounted: true });
    let hash = 0;
    let hashRevision = request.revision;
    for await (const page of readPages(everything, new PageSize(), (next) => member.call(next, { signal }))) {
      if (isRefused(page)) return refusalFailure(page);
      hash = crc32(RangeResponse.encodePart({ kvs: page.kvs }), hash);
      hashRevision ||= page.revision;
    }
    const status = member.status();
    const { revision, compactRevision = -1 } = status;
    return { ...memberHeader(status), revision, hash, compactRevision, hashRevision };
  });
}

/** A member serves only one version of etcd's API, so no version is a valid target. The errors are etcd's. */
function refuseDowngrade({ action, version }: DowngradeRequest): Failure {
  if (action === 'cancel') return new Failure(grpcStatus.FAILED_PRECONDITION, 'etcdserver: no inflight downgrade job');
  const isVersion = /^\d+\.\d+(?:\.\d+(?:[-+].*)?)?$/.test(version);
  const problem = isVersion ? 'invalid downgrade target version' : 'wrong downgrade target version format';
  return new Failure(grpcStatus.INVALID_ARGUMENT, `etcdserver: ${problem}`);
}

/** Lists, raises or disarms alarms. Returns the alarms that were listed or changed. */
async function handleAlarm(
  member: Member,
  { action, alarm, member: id }: AlarmRequest,
  { principal, signal }: Caller,
): Promise<Alarm[] | Failure> {
  // Catch up, to see alarms changed through other members. A quarantined member cannot, but must still list its own.
  if (action !== 'get' || !isQuarantinedMember(member.status()))
    await member.call(range(EVERYTHING.key), { isForCore: true, signal });
  if (member.isSharded) await member.refresh();
  const status = member.status();
  if (action === 'get') return activeAlarms(status).filter((active) => alarm === 'all' || active.alarm === alarm);
  const authError = member.auth.authorize(principal, 'root');
  if (authError !== null) return refusalFailure(authError);
  const raised = action === 'activate';
  if (alarm === 'corrupt') return raised ? CORRUPT_IS_AUTOMATIC : disarmCorrupt(member, status, id);
  if (alarm !== 'noSpace') return [];
  if (!raised && !status.alarms?.includes(id)) return waitForDisks(member, signal);
  const response = await member.call({ type: 'setAlarm', member: id, raised }, { principal, signal });
  return isRefused(response) ? refusalFailure(response) : [{ member: id, alarm }];
}

/**
 * Waits for a NOSPACE alarm caused by full disks to clear by itself. A request to disarm it usually comes right after a
 * compaction.
 */
async function waitForDisks(member: Member, signal: Caller['signal']): Promise<Alarm[] | Failure> {
  const hasSpace = (): boolean => {
    const { alarms = [], isFull } = member.status();
    return !isFull || alarms.length > 0;
  };
  const options = { timeoutMs: DISK_SPACE_TIMEOUT_MS, isCancelled: () => signal.aborted };
  return (await until(member.environment, hasSpace, options)) ? [] : DISKS_ARE_FULL;
}

async function disarmCorrupt(member: Member, status: MemberStatus, id: bigint): Promise<Alarm[] | Failure> {
  const name = status.members.find((listed) => listed.id === id)?.name;
  const replicas = status.corruptReplicas?.filter((replica) => replica.member === name) ?? [];
  if (name === undefined || replicas.length === 0) return [];
  if (replicas.some(({ isQuarantined }) => isQuarantined)) return IS_QUARANTINED;
  const isDisarmed = await changeCorruptAlarms(member.adminHost, { type: 'disarmCorrupt', node: name });
  return isDisarmed ? [{ member: id, alarm: 'corrupt' }] : timedOut('the alarm may still be active');
}

/**
 * Full disks are reported as a NOSPACE alarm of the responding member. NOSPACE comes first, because clients disarm
 * alarms in this order and stop at the first refusal.
 */
function activeAlarms({ alarms = [], isFull, memberId, members, corruptReplicas = [] }: MemberStatus): Alarm[] {
  const full = isFull && alarms.length === 0 ? [memberId] : alarms;
  const corrupt = members.filter(({ name }) => corruptReplicas.some(({ member }) => member === name));
  return [
    ...full.map((member): Alarm => ({ member, alarm: 'noSpace' })),
    ...corrupt.map(({ id }): Alarm => ({ member: id, alarm: 'corrupt' })),
  ];
}

/**
 * Streams a backup. Its size is unknown in advance, so `remainingBytes` is an estimate. It is 0 only in the last part,
 * which holds the checksum.
 */
async function* snapshotParts(member: Member, chunks: AsyncIterable<Uint8Array>): AsyncGenerator<SnapshotPart> {
  const status = member.status();
  const common = { ...memberHeader(status), revision: status.revision, version: ETCD_STORAGE_VERSION };
  let remainingBytes = status.storageBytesInUse;
  let blob: Uint8Array | undefined;
  for await (const next of chunks) {
    if (blob !== undefined) yield { ...common, remainingBytes, blob };
    remainingBytes = Math.max(CHECKSUM_BYTES, remainingBytes - next.length);
    blob = next;
  }
  if (blob !== undefined) yield { ...common, remainingBytes: 0, blob };
}

function embeddedStatus({ compactRevision = -1, removed = [], alarms = [] }: MemberStatus): StatusResponse['embedded'] {
  return { compactRevision, removed, alarms: alarms.map(String) };
}

function backupStatus({ backup }: MemberStatus): StatusResponse['backup'] {
  if (backup === undefined) return null;
  const { to, revision, lagMs, error, lastFullBackupAtMs } = backup;
  return { to, revision: revision ?? 0, lagMs, error: error ?? '', lastFullBackupAtMs: lastFullBackupAtMs ?? 0 };
}

function statusResponse(status: MemberStatus, totalBytes: number, diskSpace: Member['diskSpace']): StatusResponse {
  const { revision, leaderId, chosenSlot, appliedSlot, leader, members } = status;
  // etcd's sizes are never 0. Tools divide by them, and expect them in JSON, which omits a 0.
  const storageBytes = Math.max(1, totalBytes);
  const storageBytesInUse = Math.max(1, status.storageBytesInUse);
  const errors = leader === null ? ['etcdserver: no leader'] : [];
  for (const { member, alarm } of activeAlarms(status)) errors.push(`memberID:${member} alarm:${alarm.toUpperCase()} `);
  const { groups = 0, leaderlessGroups = 0, isRestoring = false, isRecovering = false } = status;
  if (isRestoring) errors.push('coterie: a restore has not finished');
  if (leaderlessGroups > 0) errors.push(`coterie: no leader in ${leaderlessGroups} of ${groups} groups`);
  const full = describeUnwritable(status, 'space');
  if (full !== null) errors.push(`coterie: writes are rejected in ${full}`);
  const stall = stallOf(status);
  if (stall !== undefined) errors.push(`coterie: ${describeStall(stall)}`);
  const { certificates = [], keepHistory } = status;
  const expiryOf = (wanted: CertificateExpiry['kind']): number =>
    certificates.find(({ kind }) => kind === wanted)?.expiresAtMs ?? 0;
  const namesOf = (wanted: Reachability): string[] =>
    members.filter(({ reachability }) => reachability === wanted).map(({ name }) => name);
  return StatusResponse.of({
    ...memberHeader(status),
    ...{ revision, storageBytes, storageBytesInUse, leaderId, chosenSlot, appliedSlot },
    ...{ sessions: status.sessions, sessionBytes: status.sessionBytes, answerBytes: status.answerBytes },
    version: ETCD_API_VERSION,
    storageVersion: ETCD_STORAGE_VERSION,
    downgrade: { enabled: false, targetVersion: '' },
    errors,
    groups,
    leaderlessGroups,
    isRestoring,
    isRecovering,
    corruptReplicas: status.corruptReplicas ?? [],
    damagedReplicas: status.damagedReplicas ?? [],
    unwritableGroups: status.unwritableGroups ?? [],
    blockedTransfers: status.blockedTransfers ?? [],
    reachableMembers: namesOf('reachable'),
    unreachableMembers: namesOf('unreachable'),
    underReplicatedGroups: status.underReplicatedGroups ?? 0,
    replicationFactor: status.replicationFactor ?? 0,
    // etcd always has a quota, and tools divide by it.
    storageBytesMax: status.quotaBytes || (diskSpace === null ? 0 : storageBytes + diskSpace.spareBytes),
    hasNoQuota: !status.quotaBytes,
    disk: status.disk ?? null,
    otherDisks: status.otherDisks ?? [],
    stalledDisks: status.stalledDisks ?? [],
    absentLeaderDomain: status.absentLeaderDomain ?? '',
    awaitedMembers: status.awaitedMembers ?? [],
    lastBackupServedAtMs: status.lastBackupServedAtMs ?? 0,
    backup: backupStatus(status),
    leases: status.leases ?? 0,
    coterieVersion: status.version ?? '',
    historyBytes: status.historyBytes ?? 0,
    isMostlyHistory: status.isMostlyHistory ?? false,
    ...retentionFields(keepHistory),
    hasRetentionSetting: status.hasRetentionSetting ?? false,
    deadlinesConvertedAtMs: status.deadlinesConvertedAtMs ?? 0,
    clientCertificateExpiresAtMs: expiryOf('client'),
    peerCertificateExpiresAtMs: expiryOf('peer'),
    caCertificateExpiresAtMs: expiryOf('ca'),
    crlExpiresAtMs: expiryOf('crl'),
    learner: members.some((listed) => listed.id === status.memberId && appearsAsLearner(listed, status)),
  });
}
