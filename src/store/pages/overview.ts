/**
 * Renders the first page of a store that `open()` runs without a cluster, for the store's own port and for a mounted
 * console. Such a store has no other members, so the page says nothing of leaders.
 */
import { type Html, html } from '../../kernel/html/template.ts';
import { formatBytes } from '../../kernel/size.ts';
import { describeRetention } from '../api/calls/member-warnings.ts';
import type { MemberStatus } from '../api/member-status.ts';
import { viewOfMember } from '../health/cluster-view.ts';
import { checkCluster } from '../health/rules.ts';
import { backupSection } from './backups.ts';
import { figures, note } from './elements.ts';
import { type DataProblems, type FirstPage, renderFindings } from './problems.ts';

/** Activity figures that only a member's monitor has. */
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
  const { headline, content } = renderFindings(checkCluster(viewOfMember(status, nowMs)), data, { calm });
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

function diskSection(status: MemberStatus): Html {
  const { disk, storageBytes, storageBytesInUse, quotaBytes = 0 } = status;
  if (disk === undefined)
    return html`<h2>Disk</h2><p class="empty">The store is in memory, and has ${formatBytes(storageBytesInUse)} of data.</p>`;
  const free = formatBytes(disk.freeBytes, 'MB');
  return html`<h2>Disk</h2>${figures({
    free: disk.isLow ? html`<b class="wrong">${free}</b>` : free,
    'disk size': formatBytes(disk.totalBytes, 'MB'),
    'storage files': formatBytes(storageBytes),
    'data and history': formatBytes(storageBytesInUse),
    quota: quotaBytes > 0 && formatBytes(quotaBytes),
  })}`;
}

function historySection({ historyBytes, keepHistory, compactRevision, revision }: MemberStatus): Html {
  return html`<h2>History</h2>${figures({
    size: historyBytes !== undefined && formatBytes(historyBytes),
    retention: describeRetention(keepHistory ?? 'all'),
    'oldest revision': compactRevision !== undefined && Math.max(1, compactRevision),
    revision,
  })}`;
}

function activitySection({ keys, leases, watchers, callsPerSecond }: Activity): Html {
  return html`<h2>Activity</h2>${figures({ keys, leases, watchers, 'calls/s': callsPerSecond })}`;
}
