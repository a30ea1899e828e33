/** Shows a queue's failed jobs: first the groups of their errors, then the jobs, newest first. */

import { formatDuration } from '../../../kernel/duration.ts';
import { type Content, type Html, html } from '../../../kernel/html/template.ts';
import { note } from '../../pages/elements.ts';
import { type StateKey, timeMs } from '../../recipes/queue/records/job-keys.ts';
import { ACTIONS, actionButton } from '../actions.ts';
import type { PageContext } from '../context.ts';
import { errorGroupOf, errorOf, errorPattern } from '../error-groups.ts';
import { FAILED_LIMITS, positionOf, readFailedJobs } from '../failed-jobs.ts';
import { link, pager, url } from '../html.ts';
import { jobUrl, queueKeys } from '../job-links.ts';
import { fromCursor, toCursor } from '../named.ts';
import { countJobs } from '../queue-health.ts';
import { inline, shortText } from '../text.ts';
import { yieldIfDue } from '../time-slice.ts';
import { jobRows } from './job-list.ts';

const GROUPS_SHOWN = 20;
const PATTERN_BYTES_SHOWN = 300;
/**
 * Maximum number of distinct messages that an error group shows: in the list of groups, on its own page, and in a
 * confirmation prompt.
 */
const MESSAGES_SHOWN = { inList: 10, alone: 200, inQuestion: 5 };

/** The state that a page's error groups and buttons share. */
interface Listing {
  readonly context: PageContext;
  readonly name: string;
  readonly before: string;
  readonly revision: number;
  /** Whether the page has read every failed job, so that its counts are exact. */
  readonly isComplete: boolean;
}

interface MessageCount {
  readonly message: string;
  readonly count: number;
}

export async function failedJobs(context: PageContext, name: string, total: number): Promise<Content> {
  const { store, query } = context;
  const [before, error] = [query.get('before') ?? '', query.get('error') ?? ''];
  const keys = queueKeys(name);
  const end = fromCursor(before);
  // If one read covers all jobs, the counts are the same on every page.
  const readFrom = total <= FAILED_LIMITS.readJobs ? '' : end;
  const first = await readFailedJobs(store, keys, readFrom);
  const isComplete = first.next === null && readFrom === '';
  const { jobs, next, revision } = isComplete || readFrom === end ? first : await readFailedJobs(store, keys, end);
  const groups = new Map<string, StateKey[]>();
  for (const job of jobs) {
    await yieldIfDue(store);
    const id = errorGroupOf(job);
    if (groups.get(id)?.push(job) === undefined) groups.set(id, [job]);
  }
  const listing = { context, name, before, revision, isComplete };
  const list = { name, state: 'failed', error };
  const matching = error === '' ? jobs : (groups.get(error) ?? []);
  const selected = isComplete && end !== '' ? matching.filter(({ key }) => positionOf(keys, key) < end) : matching;
  const { rows, covered } = await jobRows(context, name, selected, { ...list, before });
  const last = covered < selected.length ? selected[covered - 1] : undefined;
  const older = last === undefined ? next : positionOf(keys, last.key);
  const pages = pager(
    before === '' ? null : url('queue', list),
    older && url('queue', { ...list, before: toCursor(older) }),
    'Older jobs',
  );
  const all = error !== '' && link(url('queue', { name, state: 'failed' }), 'All errors');
  if (matching.length === 0) {
    const scope = listing.isComplete ? '' : ` among the ${countJobs(jobs.length)} examined for this page`;
    return html`<p class="empty">No failed jobs${error !== '' && ' with this error'}${scope}. ${all}</p>${pages}`;
  }

  const largest = [...groups].sort(([, a], [, b]) => b.length - a.length);
  const shown = error === '' ? largest.slice(0, GROUPS_SHOWN) : [[error, matching] as const];
  const rest = error === '' ? largest.slice(GROUPS_SHOWN).flatMap(([, each]) => each) : [];
  // Prefer the number of jobs read, because `total` was counted at an earlier revision than the one to which the
  // buttons apply.
  const affected = isComplete ? jobs.length : total;
  const heading =
    error === ''
      ? html`<h2>Failed jobs by error</h2><span class="actions">${bulkButtons(listing, '', `all ${affected.toLocaleString('en')}`, `all ${countJobs(affected, 'failed')}`, countMessages(jobs))}</span>`
      : html`<h2>Failed jobs with one error</h2><span class="actions">${all}</span>`;
  const partial = html`These counts cover ${before === '' ? 'the newest ' : ''}${jobs.length} of ${countJobs(total, 'failed')}${before !== '' && ', from this page on'}. Retrying or discarding applies to all jobs with the error. ${next !== null && link(url('queue', { ...list, before: toCursor(next) }), 'Count older jobs')}`;
  return html`<div class="heading">${heading}</div>
${!listing.isComplete && note(partial)}
${shown.map(([id, members]) => groupRow(listing, id, members))}
${rest.length > 0 && note(html`Not shown: ${largest.length - GROUPS_SHOWN} rarer errors of ${countJobs(rest.length)}.`)}
<h2>Newest first</h2>
${rows.length === 0 ? html`<p class="empty">No failed jobs on this page.</p>` : rows}
${pages}`;
}

/** @param jobs  newest first */
function groupRow(listing: Listing, error: string, jobs: readonly StateKey[]): Content {
  const { context, name, isComplete } = listing;
  const before = isComplete ? '' : listing.before;
  const [newest, oldest] = [jobs[0], jobs.at(-1)];
  if (newest === undefined || oldest === undefined) return null;
  const message = errorOf(newest) ?? '';
  const messages = countMessages(jobs);
  // Show the pattern unless all jobs were read, because a group's action also applies to unread jobs, whose messages
  // may differ.
  const pattern = isComplete && messages.length === 1 ? message : errorPattern(message);
  const title = pattern.trim() === '' ? 'No error message' : inline(pattern, PATTERN_BYTES_SHOWN);
  const count = isComplete
    ? countJobs(jobs.length, 'failed')
    : `all failed jobs (at least ${jobs.length.toLocaleString('en')})`;
  const nowMs = context.store.clock.date().getTime();
  const time = (job: StateKey): string => `${formatDuration(Math.max(0, nowMs - timeMs(job)), 0)} ago`;
  const what = `${count} with the error "${shortText(pattern)}"`;
  return html`<div class="group"><b class="wrong">${jobs.length}${!isComplete && '+'}</b> <div>${link(url('queue', { name, state: 'failed', error, before }), title)}<br>
<span class="quiet">${link(jobUrl(name, newest.id), isComplete || before === '' ? 'latest' : 'latest on this page')} ${time(newest)}${time(oldest) !== time(newest) && isComplete && ` · first ${time(oldest)}`}</span>
${(pattern !== message || messages.length > 1) && messageList(listing, error, messages)}</div> <span class="actions">${bulkButtons(listing, error, 'jobs with this error', what, messages)}</span></div>\n`;
}

/** Returns the different messages of some jobs, the most frequent first. */
function countMessages(jobs: readonly StateKey[]): MessageCount[] {
  const byMessage = Map.groupBy(jobs, (job) => errorOf(job) ?? '');
  return [...byMessage].map(([message, { length }]) => ({ message, count: length })).sort((a, b) => b.count - a.count);
}

function messageList({ context, isComplete }: Listing, error: string, messages: readonly MessageCount[]): Html {
  const isAlone = context.query.get('error') === error;
  const shown = messages.slice(0, isAlone ? MESSAGES_SHOWN.alone : MESSAGES_SHOWN.inList);
  const items = shown.map(({ message, count }) => html`<li>${count} × ${inline(message, PATTERN_BYTES_SHOWN)}</li>`);
  const hidden = messages.length - shown.length;
  return html`<details data-id="${error}"${isAlone && html` open`}><summary>${messages.length} ${messages.length === 1 ? 'message' : 'different messages'}${!isComplete && ' among the jobs examined'}</summary>
<ul class="messages">${items}${hidden > 0 && html`<li class="quiet">and ${hidden} more</li>`}</ul></details>`;
}

/** @param jobs  describes the jobs to which the buttons apply */
function bulkButtons(
  { context, name, revision, isComplete }: Listing,
  error: string,
  label: string,
  jobs: string,
  messages: readonly MessageCount[],
): Content {
  const shown = messages.slice(0, MESSAGES_SHOWN.inQuestion);
  const hidden = messages.length - shown.length;
  const details = [
    ...shown.map(({ message, count }) => `${count.toLocaleString('en')} × ${shortText(message) || 'No error message'}`),
    ...(hidden > 0 ? [`Other messages: ${hidden.toLocaleString('en')}.`] : []),
    ...(isComplete ? [] : ['The jobs that this page has not examined may have other messages.']),
  ].join('\n');
  return (['retry-failed', 'discard-failed'] as const).map((action) =>
    actionButton(
      context,
      action,
      { name, error, revision },
      { label: `${ACTIONS[action].label} ${label}`, jobs, details },
    ),
  );
}
