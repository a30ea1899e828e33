/** The rules about data that is wrong, incomplete or not backed up. */
import { formatDuration } from '../../kernel/duration.ts';
import { CORRUPTION_ADVICE } from '../api/calls/member-warnings.ts';
import type { ContinuousBackupStatus, MemberStatus } from '../api/member-status.ts';
import { showGroups } from './availability.ts';
import { type ClusterView, isAlone, isServing, joinAddress } from './cluster-view.ts';
import { type Finding, note, problem } from './finding.ts';

/** The alert `CoterieContinuousBackupLagging` has the same limit. */
const BACKUP_LAG_MS_MAX = 5 * 60_000;

export function* checkCorruption(view: ClusterView): Generator<Finding> {
  const { members, suggest } = view;
  // A quarantined member no longer receives alarm changes, so prefer a serving member's report.
  const status = [...members.filter(isServing), ...members].find((member) => member.status?.corruptReplicas)?.status;
  const replicas = status?.corruptReplicas ?? [];
  if (!status || replicas.length === 0) return;
  const { member: stopped = 'NAME', group = 0 } = replicas.find(({ isQuarantined }) => isQuarantined) ?? {};
  const remedy = [
    CORRUPTION_ADVICE.replaceAll('. ', '.\n'),
    group > 0
      ? `For a shard, it is enough to discard the replica:\n${suggest.discard(group, stopped)}`
      : `To replace a member, run on an empty directory:\n${suggest.join(joinAddress(view), stopped)}`,
  ];
  const what = `CORRUPT alarm: ${describeCorruption(status)}`;
  yield {
    ...problem('corrupt', what, remedy.join('\n')),
    members: [...new Set(replicas.map(({ member }) => member))],
    subject: what,
    log: { event: 'corrupt', replicas },
  };
}

function describeCorruption({ corruptReplicas = [], groups }: MemberStatus): string {
  const list = (isQuarantined: boolean): string => {
    const replicas = corruptReplicas.filter((replica) => replica.isQuarantined === isQuarantined);
    const byMember = Map.groupBy(replicas, ({ member }) => member);
    return Array.from(byMember, ([member, own]) =>
      groups ? `${member} (group ${own.map(({ group }) => group).join(', ')})` : member,
    ).join(', ');
  };
  const [stopped, serving] = [list(true), list(false)];
  const parts = [
    stopped && `the data on ${stopped} differs from the majority's, and is no longer served`,
    serving && `the data differs between ${serving}, and is still served because no majority agrees`,
  ];
  return parts.filter((part) => part !== '').join('; ');
}

export function* checkDamage(view: ClusterView): Generator<Finding> {
  const lastResort = `If this persists, restore a backup, or see: ${view.suggest.help('member salvage')}`;
  for (const { name, damagedReplicas = [] } of view.statuses) {
    if (damagedReplicas.length === 0) continue;
    const groups = damagedReplicas.map(({ group }) => group);
    const where = groups.some((group) => group !== 0) ? ` (group ${groups.join(', ')})` : '';
    const effect = damagedReplicas.every(({ isServing }) => isServing)
      ? 'reads of it fail'
      : 'the replica does not serve';
    const [what, remedy] = isAlone(view)
      ? [`a row on the disk${where} is damaged: ${effect}`, 'Check the disk. Write the key again, or restore a backup.']
      : [
          `a row on the disk of ${name}${where} is damaged: ${effect} until a peer supplies the data`,
          `Start any member that is down, and check the disks.\n${lastResort}`,
        ];
    yield { ...problem('damagedRow', what, remedy), members: [name] };
  }
}

export function* checkUnfinishedOperations(view: ClusterView): Generator<Finding> {
  const { statuses, suggest } = view;
  if (statuses.some(({ isRestoring }) => isRestoring)) {
    const remedy = `Wait for it. If it was interrupted, run it again with the same backup: ${suggest.help('restore')}`;
    yield problem('restoring', 'a restore has not finished: reads and writes fail', remedy);
  }
  if (statuses.some(({ isRecovering }) => isRecovering)) {
    const remedy = `Wait for it. If it was interrupted, run: ${suggest.client('recover')}`;
    yield problem('recovering', 'a disaster recovery has not finished: replicas are not repaired', remedy);
  }
  for (const what of statuses.find(({ blockedTransfers }) => blockedTransfers)?.blockedTransfers ?? [])
    yield { ...problem('blockedTransfer', what, showGroups(view)), subject: what };
}

type BackupState = 'starting' | 'running' | 'lagging' | 'failing';

export function backupState({ error, lagMs, revision }: ContinuousBackupStatus): BackupState {
  if (error !== null) return 'failing';
  if (lagMs > BACKUP_LAG_MS_MAX) return 'lagging';
  return revision === null ? 'starting' : 'running';
}

/** Formats the backup's lag as at least one second, so that a small lag is not shown as zero. */
export function formatBackupLag(lagMs: number): string {
  return formatDuration(Math.max(1_000, lagMs), 0);
}

/**
 * Reports backup trouble as notes and not problems: the store still serves, and the remedy may be a rolling restart
 * that waits for a healthy `status`.
 */
export function* checkContinuousBackup({ statuses }: ClusterView): Generator<Finding> {
  for (const backup of statuses.flatMap((status) => status.backup ?? [])) {
    const state = backupState(backup);
    const what = `the continuous backup to ${backup.to} is ${state}${describeLoss(backup)}`;
    if (backup.error !== null) yield note('backupFailing', what, backup.error);
    if (state === 'lagging')
      yield note('backupLagging', what, 'Give the uploader more bandwidth or CPU, or a nearer destination.');
  }
}

function describeLoss({ revision, lagMs }: ContinuousBackupStatus): string {
  if (revision === null) return ': there may be nothing to restore yet';
  return lagMs === 0 ? '' : `: a restore would lack the changes of the last ${formatBackupLag(lagMs)}`;
}
