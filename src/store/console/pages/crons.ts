/** Lists crons with their next and last runs, and triggers or removes them. */

import { type Content, type Html, html } from '../../../kernel/html/template.ts';
import { toDate } from '../../client/kv/options/date-option.ts';
import { formatTime } from '../../pages/elements.ts';
import { type CronStatus, readCronStatus } from '../../recipes/cron/cron-admin.ts';
import { describeSkipped } from '../../recipes/cron/skipped-runs.ts';
import { actionButton, subjectOf } from '../actions.ts';
import { type PageContext, requiredParameter } from '../context.ts';
import type { View } from '../frame.ts';
import { table, url } from '../html.ts';
import { nameSearch, readNamedPage } from '../named.ts';
import { noticeParameters } from '../notices.ts';
import { isOverdue } from '../problems.ts';
import { inline } from '../text.ts';

export function cronsHeader(context: PageContext): Html {
  return html`<h1>Crons</h1>${nameSearch('crons', context)}`;
}

export async function cronsPage(context: PageContext): Promise<View> {
  const frame = { title: 'Crons', header: cronsHeader(context) };
  const page = await readNamedPage(context, 'cron', (name) => readCronStatus(context.store, name, {}));
  if (page === null)
    return {
      ...frame,
      status: 403,
      main: html`<p class="empty">Your roles do not allow reading these crons. A cron needs read permission for the prefix <code>cron/NAME/</code>.</p>`,
    };
  const nowMs = context.store.clock.date().getTime();
  const rows = page.statuses.flatMap((status): Content[][] => {
    const { name, pattern, timeZone, nextRun, lastRun, skipped, isRunning, overrunningSince, instances } = status;
    const row = [
      [
        inline(name),
        overrunningSince === undefined
          ? isRunning && html` <span class="right">running</span>`
          : html`<div class="wrong">may be hung</div><div class="quiet">running since ${formatTime(overrunningSince)}</div>`,
      ],
      [inline(pattern ?? ''), html`<div class="quiet">${(timeZone ?? '').slice(0, 64)}</div>`],
      [
        nextRun === null ? 'never' : formatTime(nextRun),
        isOverdue(status, nowMs) && html`<div class="wrong">overdue</div>`,
        status.retryAt !== undefined &&
          html`<div class="wrong">retry at</div><div class="quiet">${formatTime(status.retryAt)}</div>`,
      ],
      describeRun(lastRun),
      describeLatestSkipped(skipped),
      instances === 0 ? html`<span class="wrong">none</span>` : instances,
      instances === 0 ? actionButton(context, 'remove', { name }) : triggerForm(context, name),
    ];
    return lastRun?.error == null ? [row] : [row, [html`<span class="wrong">${inline(lastRun.error, 1_000)}</span>`]];
  });
  return {
    ...frame,
    main: [
      html`<div class="crons">${table(['Cron', 'Schedule', 'Next run', 'Last run', 'Skipped', 'Instances', ''], rows, page.ifEmpty)}</div>`,
      page.pager,
    ],
  };
}

export function triggerForm(context: PageContext, name: string, typed = ''): Content {
  const label = 'The time that the run stands for, such as 2027-03-01 03:00 UTC. Default: now';
  const input = html`<input name="value" aria-label="${label}" title="${label}" placeholder="For time: now" value="${typed}"> `;
  return actionButton(context, 'trigger', { name }, { input });
}

export async function triggerCron({ store, query }: PageContext, typed: string): Promise<string> {
  const at = typed.trim() === '' ? undefined : toDate(typed.trim(), 'the time');
  await store.triggerCron(requiredParameter(query, 'name'), { at });
  return url('crons', noticeParameters('trigger', subjectOf(query)));
}

export async function removeCron({ store, query }: PageContext): Promise<string> {
  const isRemoved = await store.removeCron(requiredParameter(query, 'name'));
  return url('crons', noticeParameters(isRemoved ? 'remove' : 'no-cron', subjectOf(query)));
}

function describeLatestSkipped([latest]: CronStatus['skipped'] = []): Content {
  if (latest === undefined) return html`<span class="quiet">none</span>`;
  return html`<span class="wrong">${describeSkipped(latest)}</span>
<div class="quiet">${formatTime(latest.from)}${latest.count !== 1 && html` to ${formatTime(latest.to)}`}</div>`;
}

function describeRun(run: CronStatus['lastRun']): Content {
  if (run === null) return html`<span class="quiet">none</span>`;
  const { outcome, at } = run;
  return html`<span class="${outcome === 'completed' ? 'right' : 'wrong'}">${outcome}</span>
<div class="quiet">${formatTime(at)}</div>`;
}
