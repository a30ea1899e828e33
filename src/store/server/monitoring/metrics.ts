import type { Histogram } from '../../../runtimes/host/histogram.ts';
import { droppedLogLines } from '../../../runtimes/host/log.ts';
import { refusalCounts } from '../../../runtimes/host/net/refusals.ts';
import { coreNeedsLowDisk, needsLowDisk, stallOf } from '../../api/calls/member-warnings.ts';
import { electionService } from '../../api/election_pb.ts';
import { healthService } from '../../api/health_pb.ts';
import { kvService } from '../../api/kv_pb.ts';
import { leaseService } from '../../api/lease_pb.ts';
import { maintenanceService } from '../../api/maintenance_pb.ts';
import type { MemberStatus } from '../../api/member-status.ts';
import { status } from '../../api/status-codes.ts';
import { watchService } from '../../api/watch_pb.ts';
import { renderBackupMetrics } from '../../backup/metrics.ts';
import { findFullGroups, isLowOnSpace } from '../../sharding/placement/disk-budget.ts';
import type { CallCounts } from '../services/call-counts.ts';
import { ETCD_API_VERSION } from '../services/maintenance.ts';
import { counter, type Family, formatFamily, gauge, histogram, type Series } from './metric-family.ts';
import type { Monitor } from './monitor.ts';

const GRPC_TYPES = { none: 'unary', serverStream: 'server_stream', bidi: 'bidi_stream' } as const;
const TYPE_OF = new Map(
  [kvService, leaseService, watchService, electionService, maintenanceService, healthService]
    .flatMap((service) => Object.values<{ path: string; streams: keyof typeof GRPC_TYPES }>(service))
    .map(({ path, streams }) => [path, GRPC_TYPES[streams]]),
);
/** These methods are exported before their first call, so that dashboards show 0 instead of no data. */
const COMMON_METHODS = [kvService.range, kvService.put, kvService.txn, watchService.watch, leaseService.leaseKeepAlive];
/** Status names as gRPC for Go spells them, which is what etcd's `grpc_code` label uses. */
const CODES = Object.keys(status)
  .map((name) => name.toLowerCase().replace(/(?:^|_)(.)/g, (_, first: string) => first.toUpperCase()))
  .with(status.OK, 'OK')
  .with(status.CANCELLED, 'Canceled');

/** Renders a member's metrics in Prometheus's text format, with etcd's names, labels and buckets. */
export function renderMetrics(member: MemberStatus, monitor: Monitor, more: readonly Family[] = []): string {
  const families = [
    serverMetrics(member, monitor),
    releaseMetrics(member),
    storageMetrics(member, monitor),
    diskMetrics(member),
    quotaMetrics(member, monitor),
    backupMetrics(member),
    groupMetrics(member, monitor),
    peerMetrics(member, monitor),
    callMetrics(monitor.calls),
    processMetrics(),
    more,
  ];
  return families.flat().map(formatFamily).join('') + (member.backup ? renderBackupMetrics(member.backup) : '');
}

function serverMetrics(member: MemberStatus, monitor: Monitor): Family[] {
  const { name, leader, memberId, members, corruptReplicas = [] } = member;
  const slots = monitor.appliedSlots.update();
  const isLearner = members.some(({ id, learner }) => id === memberId && learner);
  return [
    gauge('etcd_server_version', 'The etcd API version that this member serves. The value is always 1.', [
      [{ server_version: ETCD_API_VERSION }, 1],
    ]),
    gauge('etcd_cluster_version', 'The major and minor etcd API version of the cluster. The value is always 1.', [
      [{ cluster_version: ETCD_API_VERSION.split('.', 2).join('.') }, 1],
    ]),
    gauge(
      'etcd_server_id',
      "This member's id in hexadecimal, as used in the To and From labels. The value is always 1.",
      [[{ server_id: memberId.toString(16) }, 1]],
    ),
    gauge('etcd_server_has_leader', 'Whether this member knows a leader (1) or not (0).', Number(leader !== null)),
    gauge('etcd_server_is_leader', 'Whether this member is the leader (1) or not (0).', Number(leader === name)),
    counter(
      'etcd_server_leader_changes_seen_total',
      'Number of leader changes seen by this member.',
      monitor.leaderChanges,
    ),
    gauge(
      'coterie_leader_outside_domain',
      'Whether this member leads although it prefers leaders in another domain (1) or not (0).',
      Number(leader === name && monitor.sources.replica().preference.isOutsideDomain),
    ),
    gauge('etcd_server_is_learner', 'Whether this member is a learner (1) or a voter (0).', Number(isLearner)),
    gauge('etcd_server_proposals_committed_total', 'Number of log slots committed on this member.', slots),
    gauge(
      'etcd_server_proposals_applied_total',
      'Number of log slots applied on this member. A slot is applied in the step that commits it.',
      slots,
    ),
    gauge(
      'etcd_server_proposals_pending',
      'Number of writes that this member has received and that have no result yet.',
      monitor.sources.pendingWrites() + monitor.calls.pendingNativeWrites,
    ),
    counter(
      'etcd_server_proposals_failed_total',
      'Number of writes that no leader accepted or answered in time.',
      monitor.calls.failedWrites,
    ),
    gauge(
      'coterie_corrupt_replicas',
      'Number of replicas in the cluster whose data differs from that of other replicas: the CORRUPT alarms.',
      corruptReplicas.length,
    ),
    counter(
      'coterie_consistency_checks_total',
      "Number of times that this member, as a group's leader, has compared all data of the group's replicas.",
      monitor.sources.completedChecks(),
    ),
  ];
}

function releaseMetrics({ version = '', certificates = [] }: MemberStatus): Family[] {
  return [
    gauge('coterie_build_info', "This member's release of Coterie. The value is always 1.", [[{ version }, 1]]),
    gauge(
      'coterie_certificate_expiry_timestamp_seconds',
      'When the client, peer or CA certificate, or the revocation list, of this member expires, in seconds since the Unix epoch.',
      certificates.map(({ kind, expiresAtMs }): Series => [{ kind }, expiresAtMs / 1000]),
    ),
  ];
}

function storageMetrics(member: MemberStatus, { sources: { host, machine, diskSpace, stats } }: Monitor): Family[] {
  const { storageBytes, quotaBytes } = member;
  // etcd's alert rules divide by the quota metric, so it must not be 0. Without a quota, report the size to which the
  // store could grow.
  const bytesMax = quotaBytes || storageBytes + (diskSpace()?.spareBytes ?? process.availableMemory());
  return [
    gauge(
      'etcd_server_quota_backend_bytes',
      'Storage quota in bytes. Without a quota, the current size plus the available space.',
      bytesMax,
    ),
    gauge('etcd_mvcc_db_total_size_in_bytes', 'Total size of the storage files in bytes.', storageBytes),
    gauge(
      'etcd_mvcc_db_total_size_in_use_in_bytes',
      'Bytes of the storage files that are in use: their size without the free pages.',
      Math.max(0, storageBytes - host.reusableBytes),
    ),
    histogram(
      'etcd_disk_wal_fsync_duration_seconds',
      'Latency of writing and syncing the write-ahead log, in seconds.',
      [[{}, host.logWrites]],
    ),
    histogram(
      'etcd_disk_backend_commit_duration_seconds',
      'Latency of flushing state to the storage backend, in seconds.',
      [[{}, host.flushes]],
    ),
    gauge('coterie_history_bytes', 'Estimated size of the old revisions in bytes.', member.historyBytes ?? 0),
    gauge('etcd_debugging_mvcc_current_revision', 'Current store revision on this member.', member.revision),
    gauge('etcd_debugging_mvcc_keys_total', 'Number of keys in the store.', stats.stats().keys),
    gauge('etcd_debugging_mvcc_watcher_total', 'Number of open watches on this member.', machine().watchers),
  ];
}

function diskMetrics(status: MemberStatus): Family[] {
  const { disk } = status;
  if (disk === undefined) return [];
  return [
    gauge('coterie_disk_free_bytes', "Free space on the disk that holds this member's data, in bytes.", disk.freeBytes),
    gauge('coterie_disk_size_bytes', "Size of the disk that holds this member's data, in bytes.", disk.totalBytes),
    gauge(
      'coterie_disk_low',
      'Whether this member is too short of disk space to count towards the majority that a write needs (1) or not (0).',
      Number(disk.isLow),
    ),
    gauge(
      'coterie_disk_stall_seconds',
      "While this member's disk is stalled, the longest time for which it has held up a write, finished or not. Otherwise 0.",
      (stallOf(status)?.stalledMs ?? 0) / 1000,
    ),
  ];
}

function quotaMetrics(member: MemberStatus, monitor: Monitor): Family[] {
  const { storageBytesInUse, quotaBytes = 0, alarms = [] } = member;
  // Only a write raises the alarm, so an idle store can exceed its quota without one.
  const isOverQuota = alarms.length > 0 || (quotaBytes > 0 && storageBytesInUse > quotaBytes);
  return [
    gauge(
      'coterie_quota_used_bytes',
      'Bytes that count against the quota: the keys, values and history of the whole store.',
      storageBytesInUse,
    ),
    gauge('coterie_quota_bytes', 'Storage quota in bytes, if one is set.', quotaBytes > 0 ? quotaBytes : []),
    gauge(
      'coterie_store_full',
      'Whether writes that need space fail or are about to (1) or not (0), by cause: the quota, or the disks.',
      [
        [{ cause: 'quota' }, Number(isOverQuota)],
        [{ cause: 'disk' }, Number(lacksDisk(member, monitor))],
      ],
    ),
  ];
}

/** Whether any group has no running majority with disk space. */
function lacksDisk(member: MemberStatus, { sources }: Monitor): boolean {
  const isRefused = sources.replica().isFull || member.unwritableGroups?.some(({ isFull }) => isFull);
  if (isRefused || coreNeedsLowDisk(member)) return true;
  const { nodes = [], groups = [] } = sources.stats.overview ?? {};
  const voters = new Map(nodes.map((view) => [view.node, { isUp: view.health === 'live', isLow: isLowOnSpace(view) }]));
  return groups.some(({ replicas }) =>
    needsLowDisk(replicas.map((node) => voters.get(node) ?? { isUp: false, isLow: false })),
  );
}

function backupMetrics({ lastBackupServedAtMs = 0 }: MemberStatus): Family[] {
  return [
    gauge(
      'coterie_backup_last_served_timestamp_seconds',
      'When this member last served a whole backup, in seconds since the Unix epoch, or 0 if it has not since it started.',
      lastBackupServedAtMs / 1000,
    ),
  ];
}

function groupMetrics({ name }: MemberStatus, { sources: { stats } }: Monitor): Family[] {
  const leases = gauge('coterie_leases', 'Number of leases in the store.', stats.leases);
  if (stats.overview === null) return [leases];
  const { groups, splits, merges = [] } = stats.overview;
  return [
    leases,
    gauge('coterie_groups', 'Number of replica groups, excluding the core group.', groups.length),
    gauge(
      'coterie_groups_leaderless',
      'Number of groups without a leader. Their keys are unavailable.',
      stats.leaderless.size,
    ),
    gauge(
      'coterie_groups_full',
      'Number of groups that reject writes, because no majority of their replicas has disk space.',
      findFullGroups(stats.overview).length,
    ),
    gauge(
      'coterie_groups_moving',
      'Number of groups whose replicas are being moved.',
      groups.filter(({ move }) => move !== null).length,
    ),
    gauge('coterie_groups_splitting', 'Number of shard splits in progress.', splits.length),
    gauge('coterie_groups_merging', 'Number of shard merges in progress.', merges.length),
    gauge(
      'coterie_groups_held',
      'Number of groups with a replica on this member.',
      groups.filter(({ replicas }) => replicas.includes(name)).length,
    ),
    gauge(
      'coterie_groups_led',
      'Number of groups led by this member.',
      groups.filter(({ leader }) => leader === name).length,
    ),
  ];
}

function peerMetrics({ name: own, members }: MemberStatus, { peers, sources: { host } }: Monitor): Family[] {
  const each = <Value>(label: 'To' | 'From', of: (peer: string) => Value | undefined): Series<Value>[] =>
    members.flatMap(({ id, name }): Series<Value>[] => {
      const value = name === own ? undefined : of(name);
      return value === undefined ? [] : [[{ [label]: id.toString(16) }, value]];
    });
  const roundTrips = each('To', (peer) => peers.get(peer)?.roundTrips);
  const dropped = each('To', (peer) => host.trafficWith(peer)?.dropped);
  const sent = each('To', (peer) => host.trafficWith(peer)?.sentBytes);
  const received = each('From', (peer) => host.trafficWith(peer)?.receivedBytes);
  return [
    histogram(
      'etcd_network_peer_round_trip_time_seconds',
      'Round-trip time of pings to each peer, in seconds.',
      roundTrips,
    ),
    counter(
      'etcd_network_peer_sent_failures_total',
      'Number of messages to each peer dropped because it was disconnected or its send buffer was full.',
      dropped,
    ),
    counter('etcd_network_peer_sent_bytes_total', 'Total bytes sent to each peer.', sent),
    counter('etcd_network_peer_received_bytes_total', 'Total bytes received from each peer.', received),
  ];
}

function callMetrics(calls: CallCounts): Family[] {
  const [started, handled, durations]: [Series[], Series[], Series<Histogram>[]] = [[], [], []];
  for (const { path } of COMMON_METHODS) calls.forPath(path);
  for (const [path, counts] of calls.byPath) {
    const [, service = '', method = ''] = path.split('/');
    const labels = { grpc_method: method, grpc_service: service, grpc_type: TYPE_OF.get(path) ?? 'unary' };
    started.push([labels, counts.started]);
    handled.push(...CODES.map((name, code): Series => [{ grpc_code: name, ...labels }, counts.handled[code] ?? 0]));
    durations.push([labels, counts.durations]);
  }
  const byType = [...calls.byType].flatMap(([type, series]) =>
    Object.entries(series).map(([success, latencies]): Series<Histogram> => [{ success, type }, latencies]),
  );
  return [
    histogram('etcd_server_request_duration_seconds', 'Latency of requests in seconds, by type.', byType),
    counter(
      'etcd_network_client_grpc_received_bytes_total',
      'Total bytes of requests received from clients.',
      calls.total('receivedBytes'),
    ),
    counter(
      'etcd_network_client_grpc_sent_bytes_total',
      'Total bytes of responses sent to clients.',
      calls.total('sentBytes'),
    ),
    counter(
      'grpc_server_started_total',
      'Number of calls started, over gRPC, the native protocol and request-reply.',
      started,
    ),
    counter('grpc_server_handled_total', 'Number of calls completed, by gRPC status code.', handled),
    histogram('grpc_server_handling_seconds', 'Latency of calls in seconds.', durations),
  ];
}

function processMetrics(): Family[] {
  const { user, system } = process.cpuUsage();
  const refused = refusalCounts().map(({ count, ...labels }): Series => [labels, count]);
  const dropped = Object.entries(droppedLogLines).map(([reason, count]): Series => [{ reason }, count]);
  return [
    counter('coterie_log_lines_dropped_total', 'Number of log lines that were not written, by reason.', dropped),
    counter(
      'coterie_refused_total',
      'Number of connections and requests refused, by listener (the door label) and reason.',
      refused,
    ),
    gauge(
      'process_resident_memory_bytes',
      'Resident memory size in bytes, including memory-mapped files.',
      process.memoryUsage.rss(),
    ),
    counter('process_cpu_seconds_total', 'Total user and system CPU time in seconds.', (user + system) / 1e6),
    gauge(
      'process_start_time_seconds',
      'Start time of the process in seconds since the Unix epoch.',
      performance.timeOrigin / 1e3,
    ),
  ];
}
