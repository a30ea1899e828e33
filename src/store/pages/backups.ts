/** What a first page says about backups. Only the member that has made them knows of them. */
import { formatDuration } from '../../kernel/duration.ts';
import { type Content, type Html, html } from '../../kernel/html/template.ts';
import type { ContinuousBackupStatus, MemberStatus } from '../api/member-status.ts';
import { figures, formatTime } from './elements.ts';
import type { Problem } from './problems.ts';

/** The shipped alert has the same limit. */
const LAG_MS_MAX = 5 * 60_000;

export function backupProblems({ backup }: MemberStatus): Problem[] {
  if (backup === undefined || (backup.error === null && backup.lagMs <= LAG_MS_MAX)) return [];
  return [
    {
      headline: `The continuous backup is ${backup.error === null ? 'lagging' : 'failing'}`,
      advice: html`${describeLoss(backup)}<a href="#backups">Show the backup</a>${backup.error !== null && html` <span class="quiet cause">${backup.error}</span>`}`,
    },
  ];
}

function describeLoss({ revision, lagMs }: ContinuousBackupStatus): Content {
  if (revision === null) return 'There may be nothing to restore yet. ';
  return lagMs > 0 && `A restore would lack the changes of the last ${formatLag(lagMs)}. `;
}

/** @param ifNone  is shown if the member knows of no backup. Null leaves the section out. */
export function backupSection({ backup, lastBackupServedAtMs }: MemberStatus, nowMs: number, ifNone: Content): Content {
  const heading = html`<h2 id="backups">Backups</h2>`;
  if (backup === undefined && lastBackupServedAtMs === undefined) return ifNone !== null && [heading, ifNone];
  return [
    heading,
    figures({
      ...(backup !== undefined && continuousFigures(backup, nowMs)),
      [backup === undefined ? 'last backup' : 'last served backup']:
        lastBackupServedAtMs !== undefined && age(lastBackupServedAtMs, nowMs),
    }),
    backup !== undefined && html`<p class="quiet destination">Continuous backup to <code>${backup.to}</code></p>`,
  ];
}

function continuousFigures(backup: ContinuousBackupStatus, nowMs: number): Record<string, Content> {
  const { revision, lagMs, lastFullBackupAtMs } = backup;
  return {
    continuous: stateOf(backup),
    lag: (revision !== null || lagMs > 0) && (lagMs === 0 ? 'none' : formatLag(lagMs)),
    'up to revision': revision,
    'last full backup': lastFullBackupAtMs === null ? 'none yet' : age(lastFullBackupAtMs, nowMs),
  };
}

function stateOf({ error, lagMs, revision }: ContinuousBackupStatus): Content {
  if (error !== null) return html`<b class="wrong">failing</b>`;
  if (lagMs > LAG_MS_MAX) return html`<b class="wrong">lagging</b>`;
  return revision === null ? 'starting' : 'running';
}

function age(atMs: number, nowMs: number): Html {
  const ageMs = nowMs - atMs;
  return html`<span title="${formatTime(new Date(atMs))}">${ageMs < 1_000 ? 'just now' : `${formatDuration(ageMs, 0)} ago`}</span>`;
}

/** A lag below a second must not read as none. */
function formatLag(lagMs: number): string {
  return formatDuration(Math.max(1_000, lagMs), 0);
}
