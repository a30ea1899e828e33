/**
 * Renders the first page of a store that `open()` runs without a cluster, for the store's own port and for a mounted
 * console. Such a store has no other members, so the page says nothing of leaders.
 */
import { type Content, type Html, html } from '../../kernel/html/template.ts';
import { formatBytes } from '../../kernel/size.ts';
import {
  describeExpiry,
  describeHistory,
  describeRetention,
  diskOf,
  expiresSoon,
  RENEWAL_ADVICE,
  stallOf,
} from '../api/calls/member-warnings.ts';
import type { MemberStatus } from '../api/member-status.ts';
import { backupProblems, backupSection } from './backups.ts';
import { capitalize, figures, note } from './elements.ts';
import {
  type DataProblems,
  type FirstPage,
  leaseProblems,
  type Problem,
  renderProblems,
  unfinishedOperations,
} from './problems.ts';

/** What only a member's monitor knows. */
export interface Activity {
  readonly callsPerSecond: number;
  readonly keys: number;
  readonly leases: number;
  readonly watchers: number;
}

interface Overview {
  readonly status: MemberStatus;
  readonly nowMs: number;
  readonly data: DataProblems;
  readonly activity?: Activity;
}

const NO_BACKUP = html`<p class="empty">The store has served no backup since it was opened. Call <code>store.backup()</code>, or pass <code>backup</code> to <code>open()</code>.</p>`;

export function renderOverview({ status, nowMs, data, activity }: Overview): FirstPage {
  const calm = data.unchecked.length === 0 ? 'No problems' : 'No problems found, but not everything was checked';
  const { headline, content } = renderProblems(findProblems(status, nowMs), data.found, calm);
  return {
    headline,
    content: html`${content}
${data.unchecked.map((what) => html`<p class="warning unchecked">${what}</p>`)}
${diskSection(status)}
${historySection(status)}
${backupSection(status, nowMs, NO_BACKUP)}
${data.queues !== null && html`<h2>Queues</h2>${data.queues}`}
${activity !== undefined && activitySection(activity)}
${status.version !== undefined && note(`Coterie ${status.version}`)}`,
  };
}

/** Returns the problems of the store itself, the most serious first. */
function findProblems(status: MemberStatus, nowMs: number): Problem[] {
  const { name, leader, leaderlessGroups, damagedReplicas = [], disk, isFull, certificates = [] } = status;
  const problems: Problem[] = [];
  const add = (headline: string, advice: Content): void => void problems.push({ headline, advice });
  if (damagedReplicas.length > 0)
    add(
      'Damaged row',
      'A row on the disk fails its checksum, so reads of it fail. Check the disk, and restore a backup.',
    );
  const stall = stallOf(status);
  if (stall !== undefined)
    add(
      'The disk is stalled',
      `It has held up writes for ${Math.round(stall.stalledMs / 1_000)} s. Check the device, its free space and its I/O limits.`,
    );
  else if (leader === null || leaderlessGroups)
    add('The store is not serving', "It may still be starting. If this lasts, see the program's warnings and errors.");
  if (disk?.isLow)
    add(
      'The disk is almost full',
      `Only ${formatBytes(disk.freeBytes, 'MB')} are free, so writes that need more space are rejected. Free some space, or enlarge the disk.`,
    );
  else if (isFull)
    add(
      'The store is full',
      html`Writes are rejected. Delete keys and compact, or free disk space. Then check <code>coterie alarm list</code>.`,
    );
  problems.push(...unfinishedOperations(status), ...leaseProblems(status), ...backupProblems(status));
  if (status.isMostlyHistory)
    add(
      capitalize(describeHistory(status)),
      html`Unless programs read old revisions, pass <code>keepHistory: '1h'</code> to <code>open()</code>.`,
    );
  for (const certificate of certificates.filter((each) => expiresSoon(each, nowMs)))
    add(capitalize(describeExpiry(name, certificate, nowMs)), RENEWAL_ADVICE);
  return problems;
}

function diskSection(status: MemberStatus): Html {
  const { name, disk, storageBytes, storageBytesInUse, quotaBytes = 0 } = status;
  const own = diskOf(status, name);
  if (own === undefined)
    return html`<h2>Disk</h2><p class="empty">The store is in memory, and has ${formatBytes(storageBytesInUse)} of data.</p>`;
  // The owner of a shared store may run a release that reports no figures.
  const free = own.freeBytes === null ? 'unknown' : formatBytes(own.freeBytes, 'MB');
  return html`<h2>Disk</h2>${figures({
    free: own.isLow ? html`<b class="wrong">${free}</b>` : free,
    'disk size': disk !== undefined && formatBytes(disk.totalBytes, 'MB'),
    'storage files': formatBytes(storageBytes),
    'data and history': formatBytes(storageBytesInUse),
    quota: quotaBytes > 0 && formatBytes(quotaBytes),
  })}`;
}

function historySection({ historyBytes, keepHistory, compactRevision, revision }: MemberStatus): Html {
  return html`<h2>History</h2>${figures({
    size: historyBytes !== undefined && formatBytes(historyBytes),
    retention: keepHistory === undefined ? 'unlimited' : describeRetention(keepHistory),
    'oldest revision': compactRevision !== undefined && Math.max(1, compactRevision),
    revision,
  })}`;
}

function activitySection({ keys, leases, watchers, callsPerSecond }: Activity): Html {
  return html`<h2>Activity</h2>${figures({ keys, leases, watchers, 'calls/s': callsPerSecond })}`;
}
