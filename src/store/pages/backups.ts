/** Renders the backup section of a home page. Only the member that made the backups knows of them. */
import { formatDuration } from '../../kernel/duration.ts';
import { type Content, type Html, html } from '../../kernel/html/template.ts';
import type { ContinuousBackupStatus, MemberStatus } from '../api/member-status.ts';
import { backupState, formatBackupLag } from '../health/data.ts';
import { figures, formatTime } from './elements.ts';

/**
 * Renders the backup section.
 * @param ifNone  shown if the member knows of no backup. Null omits the section in that case.
 */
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
    lag: (revision !== null || lagMs > 0) && (lagMs === 0 ? 'none' : formatBackupLag(lagMs)),
    'up to revision': revision,
    'last full backup': lastFullBackupAtMs === null ? 'none yet' : age(lastFullBackupAtMs, nowMs),
  };
}

function stateOf(backup: ContinuousBackupStatus): Content {
  const state = backupState(backup);
  return state === 'failing' || state === 'lagging' ? html`<b class="wrong">${state}</b>` : state;
}

function age(atMs: number, nowMs: number): Html {
  const ageMs = nowMs - atMs;
  return html`<span title="${formatTime(new Date(atMs))}">${ageMs < 1_000 ? 'just now' : `${formatDuration(ageMs, 0)} ago`}</span>`;
}
