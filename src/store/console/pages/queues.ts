/** Lists queues, and shows the jobs of one queue by state. */

import { formatDuration } from '../../../kernel/duration.ts';
import { type Content, type Html, html } from '../../../kernel/html/template.ts';
import { toByteString } from '../../api/byte-string.ts';
import type { QueueStatus } from '../../api/calls/queue-stats.ts';
import { toBytes } from '../../client/kv/bytes.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import { op } from '../../client/kv/operations.ts';
import { figures, note } from '../../pages/elements.ts';
import { JobState } from '../../recipes/queue/records/job-keys.ts';
import { MINUTES_KEPT, readThroughput, STRIPES } from '../../recipes/queue/records/throughput.ts';
import { actionButton } from '../actions.ts';
import { choiceParameter, type PageContext, requiredParameter } from '../context.ts';
import type { View } from '../frame.ts';
import { groupLink, groupSearch } from '../group-links.ts';
import { pager, table, url } from '../html.ts';
import { jobSearch, queueKeys } from '../job-links.ts';
import { keyParameters, resolveStart } from '../key-links.ts';
import { scanKeys } from '../key-scan.ts';
import { nameSearch, readNamedPage } from '../named.ts';
import { countJobs, type QueueHealth, queueProblems, readQueueHealth } from '../queue-health.ts';
import { QUEUE_HEADINGS, queueCells, stateLabel } from '../queue-table.ts';
import { inline } from '../text.ts';
import { smallThroughputChart, throughputChart } from '../throughput-chart.ts';
import { completedJobs } from './completed.ts';
import { failedJobs } from './failed.ts';
import { JOBS_PER_PAGE, jobRows, workerLabel } from './job-list.ts';

type Tab = JobState | 'completed';

const TABS: readonly Tab[] = [...JobState, 'completed'];
/**
 * Limits of the small chart. Each minute has one counter key for each batch size that occurred in it, and one for each
 * stripe.
 */
const SMALL_CHART = { minutes: 15, keysMax: 400 + 15 * STRIPES };
const CHART_KEYS_MAX = 5_000 + MINUTES_KEPT * STRIPES;
const WORKERS_SHOWN = 8;
const PAUSED_GROUPS_SHOWN = 20;

export function queuesHeader(context: PageContext): Html {
  return html`<h1>Queues</h1><div class="searches">${nameSearch('queues', context)}${jobSearch('')}</div>`;
}

export async function queuesPage(context: PageContext): Promise<View> {
  const { store } = context;
  const frame = { title: 'Queues', header: queuesHeader(context) };
  const page = await readNamedPage(context, 'queue', async (name) => {
    const health = await readQueueHealth(store, name);
    if (health === null) return null;
    return {
      health,
      throughput: await readThroughput(store, queueKeys(name), SMALL_CHART.minutes, SMALL_CHART.keysMax),
    };
  });
  if (page === null)
    return {
      ...frame,
      status: 403,
      main: html`<p class="empty">Your roles do not allow reading these queues. A queue needs read permission for the prefix <code>queue/NAME/</code>.</p>`,
    };
  const rows = page.statuses.map(({ health, throughput }): Content[] => [
    ...queueCells(health),
    smallThroughputChart(throughput),
  ]);
  const headings = [...QUEUE_HEADINGS, `Last ${SMALL_CHART.minutes} min`];
  return { ...frame, main: [table(headings, rows, page.ifEmpty), page.pager] };
}

export function queueHeader({ query }: PageContext): Html {
  const name = query.get('name') ?? '';
  return html`<h1>Queue ${inline(name)}</h1><div class="searches">${jobSearch(name)}${groupSearch(name)}</div>`;
}

export async function queuePage(context: PageContext): Promise<View> {
  const { store, query } = context;
  const name = requiredParameter(query, 'name');
  const frame = { title: 'Queue', header: queueHeader(context) };
  // Read the revision before the counts, so that a drain removes no job that was added after the counts.
  const { revision } = await store.commit({ success: [op.count(queueKeys(name).paused)] });
  const health = await readQueueHealth(store, name);
  if (health === null) return { ...frame, main: html`<p class="empty">This queue has no jobs and no workers.</p>` };
  const { counts, isPaused, workers, workerNames, oldestWaitingMs, oldestDueMs } = health;
  const state = chooseState(query, health);
  const tabs = TABS.map(
    (each) =>
      html`<a href="${url('queue', { name, state: each })}"${each === state && html` aria-current="true"`}>${each}${each !== 'completed' && html` ${counts[each]}`}</a>`,
  );
  const problem = queueProblems(health).find(({ kind }) => kind === 'noWorker');
  const named = workerNames.slice(0, WORKERS_SHOWN).map((each, at) => [at > 0 && ', ', workerLabel(each)]);
  const jobs = `${countJobs(counts.waiting, 'waiting')} and ${countJobs(counts.delayed, 'delayed')}`;
  const drain = counts.waiting + counts.delayed > 0 && actionButton(context, 'drain', { name, revision }, { jobs });
  const main = html`${problem !== undefined && html`<p class="problem">This queue ${problem.text}.</p>`}
${figures({
  state: stateLabel(health),
  workers,
  'oldest waiting job': oldestWaitingMs === null ? 'none' : formatDuration(oldestWaitingMs, 0),
  'oldest due job': oldestDueMs === null ? 'none' : formatDuration(oldestDueMs, 0),
})}
${health.state === 'unknown' && note('Its worker keys have no lease, so they do not show whether a worker is alive.')}
${named.length > 0 && note(html`Workers: ${named}${workers > named.length && html` and ${workers - named.length} more`}`)}
${await pausedGroupsNote(context, health)}
${throughputChart(await readThroughput(store, queueKeys(name), MINUTES_KEPT, CHART_KEYS_MAX))}
<div class="chips">${tabs}<span class="actions">${actionButton(context, isPaused ? 'resume' : 'pause', { name, state })}${drain}</span></div>
${await jobsIn(context, health, state)}`;
  return { ...frame, main };
}

async function pausedGroupsNote({ store }: PageContext, { name, pausedGroups = 0 }: QueueHealth): Promise<Content> {
  if (pausedGroups === 0) return null;
  const links: Content[] = [];
  for await (const group of store.queue(name).pausedGroups())
    if (links.push([links.length > 0 && ', ', groupLink(name, group)]) === PAUSED_GROUPS_SHOWN) break;
  const more = pausedGroups - links.length;
  return note(
    html`Paused groups: ${links}${more > 0 && html` and ${more} more, which <code>coterie queue paused-groups</code> lists`}`,
  );
}

function jobsIn(context: PageContext, health: QueueHealth, tab: Tab): Promise<Content> {
  if (tab === 'completed') return completedJobs(context.store, health);
  if (tab === 'failed') return failedJobs(context, health.name, health.counts.failed);
  return unfinishedJobs(context, health.name, tab);
}

async function unfinishedJobs(context: PageContext, name: string, state: JobState): Promise<Html> {
  const { query } = context;
  const keys = queueKeys(name);
  const start = await resolveStart(context);
  const { found, last: lastFound } = await scanJobs(context, keys.stateRanges(state), start);
  const after = query.has('digest') ? '' : (query.get('after') ?? '');
  const { rows, covered } = await jobRows(context, name, found, { state, after });
  const last = covered < found.length ? (found[covered - 1] ?? null) : lastFound;
  const isInOrder = found.every(({ keyText }) => keyText.startsWith(keys.stateKeys(state).prefix));
  return html`<h2>${state === 'waiting' && isInOrder ? 'Waiting jobs, in the order they will run' : `${state.charAt(0).toUpperCase()}${state.slice(1)} jobs`}</h2>
${rows.length === 0 ? html`<p class="empty">No ${state} jobs${start !== '' && ' on this page'}.</p>` : rows}
${pager(start === '' ? null : url('queue', { name, state }), last && url('queue', { name, state, ...keyParameters('after', last.key) }))}`;
}

/** @param ranges  in key order */
async function scanJobs(
  context: PageContext,
  ranges: readonly { readonly prefix: string }[],
  start: string,
): Promise<{ readonly found: readonly KeyValue[]; readonly last: KeyValue | null }> {
  const found: KeyValue[] = [];
  for (const range of ranges) {
    const prefix = toByteString(toBytes(range.prefix, 'a prefix'));
    const scan = await scanKeys(context, { prefix, start, foundMax: JOBS_PER_PAGE });
    found.push(...scan.found);
    if (scan.last === null && found.length <= JOBS_PER_PAGE) continue;
    const page = found.slice(0, JOBS_PER_PAGE);
    return { found: page, last: page.at(-1) ?? null };
  }
  return { found, last: null };
}

/** Returns the selected tab. It defaults to the failed jobs if there are any, because they need an operator. */
function chooseState(query: URLSearchParams, { counts }: QueueStatus): Tab {
  return choiceParameter(query, 'state', TABS) ?? (counts.failed > 0 ? 'failed' : 'waiting');
}
