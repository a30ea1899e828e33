import { formatBytes } from '../../../kernel/size.ts';
import { printable } from '../../../kernel/text/printable.ts';
import { clusterStatus } from '../../../store/admin/status.ts';
import { describeRetention, expiryDate, stallOf } from '../../../store/api/calls/member-warnings.ts';
import type { DiskStatus } from '../../../store/api/member-status.ts';
import { isSharded, type MemberReport, spareVoters, viewOfAll } from '../../../store/health/cluster-view.ts';
import { backupState } from '../../../store/health/data.ts';
import { isHealthy } from '../../../store/health/finding.ts';
import { checkCluster } from '../../../store/health/rules.ts';
import { type Command, EXIT } from '../../command.ts';
import { ENDPOINT_FLAGS, parseConnectOptions, parseEndpoints } from '../../flags/store-access.ts';
import { columns, pluralize } from '../../output/columns.ts';
import { diagnose } from '../../output/diagnosis.ts';
import { describeFindings, findingsToJson } from '../../output/findings.ts';
import { printResult } from '../../output/json.ts';
import { SuggestedCommands } from '../../output/suggestions.ts';

export const status: Command = {
  name: 'status',
  summary: 'Show the health of every member, with advice for each problem',
  arguments: [],
  flags: ENDPOINT_FLAGS,
  notes: `
Queries the endpoints and every other member that they know. Exits with 1 if a member is unreachable, has no
leader, lags behind or has a stalled disk, if replicas differ, if a certificate has expired, if a member runs
an unsupported release, or if any shard rejects writes.
A member that is low on disk space is only a note, but does not count towards the failures tolerated.
If a member does not respond, as through a tunnel, a linearizable read shows whether the others see a quorum.

Example:

  $0 status
`,
  async run(given, terminal) {
    const [endpoints, options] = [parseEndpoints(given, terminal.env), parseConnectOptions(given, terminal.env)];
    const members = await clusterStatus(endpoints, options).catch(async (error) => {
      throw await diagnose(error, endpoints, options);
    });
    const view = viewOfAll(members, Date.now(), new SuggestedCommands(given));
    const findings = checkCluster(view);
    const healthy = isHealthy(findings);
    const margin = isSharded(view)
      ? 'every group has a leader and disk space (the roles above refer to the core group)'
      : `the cluster tolerates ${pluralize(Math.max(0, spareVoters(view)), 'failure')}`;
    const verdict = healthy ? `healthy: all members are reachable, and ${margin}\n` : '';
    const text = `${table(members)}\n${verdict}${describeHistory(members)}${describeBackups(members)}${describeFindings(findings)}`;
    const json = { healthy, members: members.map(toJson), findings: findingsToJson(findings) };
    await printResult(given, terminal, json, text);
    return healthy ? EXIT.ok : EXIT.failed;
  },
};

/** Formats the member table. Add new columns at the end, because scripts select columns by position. */
function table(members: readonly MemberReport[]): string {
  const hasCertificates = members.some(({ status }) => status?.certificates?.length);
  const hasDisks = members.some(({ status }) => status?.disk !== undefined);
  return columns([
    [
      'MEMBER',
      'CLIENTS',
      'ROLE',
      'LEADER',
      'ROUND',
      'REVISION',
      'SIZE',
      'VERSION',
      ...(hasCertificates ? ['CERTIFICATES EXPIRE'] : []),
      ...(hasDisks ? ['FREE DISK'] : []),
    ],
    ...members
      .toSorted((a, b) => a.name.localeCompare(b.name))
      .map((member) => {
        const row = [member.name, member.address || '?', roleOf(member)];
        if (member.status === null) return row;
        const { leader, round, revision, storageBytes, version, etcdVersion, certificates = [] } = member.status;
        const expiry = certificates.map((certificate) => `${certificate.kind} ${expiryDate(certificate)}`).join(', ');
        return [
          ...row,
          leader ?? 'none',
          round,
          revision,
          formatBytes(storageBytes, 'MB'),
          version ?? `etcd ${etcdVersion}`,
          ...(hasCertificates ? [expiry] : []),
          ...(hasDisks ? [describeDisk(member.status.disk)] : []),
        ];
      }),
  ]);
}

/**
 * Describes the history retention that the leader reports, because a store without a cluster-wide retention setting
 * follows the leader's option.
 */
function describeHistory(members: readonly MemberReport[]): string {
  const leader = members.find(({ name, status }) => status?.leader === name)?.status;
  if (leader?.keepHistory === undefined) return '';
  const origin = leader.hasRetentionSetting ? '' : ' (only while the leader has that option)';
  return `history: keeps ${describeRetention(leader.keepHistory)}${origin}\n`;
}

/** Describes healthy continuous backups. Failing or lagging backups are reported as findings instead. */
function describeBackups(members: readonly MemberReport[]): string {
  const lines = members.flatMap(({ name, status }) => {
    if (status?.backup === undefined || ['failing', 'lagging'].includes(backupState(status.backup))) return [];
    const { to, revision, lagMs } = status.backup;
    const reached = revision === null ? 'has no full backup yet' : `has revision ${revision}`;
    return `backup: ${name} writes to ${printable(to)}, which ${reached}, and is ${Math.round(lagMs / 1000)} s behind\n`;
  });
  return lines.join('');
}

function describeDisk(disk: DiskStatus | undefined): string {
  if (disk === undefined) return '?';
  return `${formatBytes(disk.freeBytes, 'MB')}${disk.isLow ? ' (low)' : ''}`;
}

function toJson(member: MemberReport): Record<string, unknown> {
  const { name, address, status, lag } = member;
  if (status === null) return { name, clientAddress: address, answers: false };
  const { members, leaderId, otherDisks, ...report } = status;
  return { ...report, name, clientAddress: address, answers: true, role: roleOf(member), lag };
}

function roleOf({ state, status, learner }: MemberReport): string {
  if (status === null) return 'unreachable';
  if (state === 'quarantined') return 'quarantined';
  if (stallOf(status)?.isCutOff) return 'stalled';
  if (status.leaderId === status.memberId) return 'leader';
  return learner ? 'learner' : 'follower';
}
