/** Shows the jobs of one group of a queue by state. */
import { type Content, type Html, html } from '../../../kernel/html/template.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import { op } from '../../client/kv/operations.ts';
import { capitalize, figures } from '../../pages/elements.ts';
import { countFailedJobs, countUnfinishedJobs, groupStateKeys } from '../../recipes/queue/admin/group-jobs.ts';
import { JobState } from '../../recipes/queue/records/job-keys.ts';
import { actionButton } from '../actions.ts';
import { choiceParameter, numberParameter, type PageContext, requiredParameter } from '../context.ts';
import { FAILED_LIMITS } from '../failed-jobs.ts';
import type { View } from '../frame.ts';
import { groupSearch } from '../group-links.ts';
import { link, pager, url } from '../html.ts';
import { queueKeys } from '../job-links.ts';
import { countJobs } from '../queue-health.ts';
import { inline } from '../text.ts';
import { yieldIfDue } from '../time-slice.ts';
import { JOBS_PER_PAGE, jobRows } from './job-list.ts';

export function groupHeader({ query }: PageContext): Html {
  return html`<h1>Group ${inline(query.get('group') ?? '')}</h1>${groupSearch(query.get('name') ?? '')}`;
}

export async function groupPage(context: PageContext): Promise<View> {
  const { store, query } = context;
  const [name, group] = [requiredParameter(query, 'name'), requiredParameter(query, 'group')];
  const state = choiceParameter(query, 'state', JobState) ?? 'waiting';
  const [queue, keys] = [store.queue(name), queueKeys(name)];
  // Read the revision before the counts, so that a drain removes no job that was added after the counts.
  const { revision } = await store.commit({ success: [op.count(keys.paused)] });
  const [isPaused, isQueuePaused] = [await queue.isPaused({ group }), await queue.isPaused()];
  // Count the failed jobs only if there are few: they are not stored by group, and a page's reads must be bounded.
  const readsFailed = (await store.count(keys.newerStateKeys('failed'))) <= FAILED_LIMITS.readJobs;
  const counts = {
    ...(await countUnfinishedJobs(store, keys, group, {})),
    failed: readsFailed ? await countFailedJobs(store, keys, group, {}) : '?',
  };
  const tabs = JobState.map(
    (each) =>
      html`<a href="${url('group', { name, group, state: each })}"${each === state && html` aria-current="true"`}>${each} ${counts[each]}</a>`,
  );
  const jobs = `${countJobs(counts.waiting, 'waiting')} and ${countJobs(counts.delayed, 'delayed')}`;
  const actions = [
    actionButton(context, isPaused ? 'resume-group' : 'pause-group', { name, group, state }),
    counts.waiting + counts.delayed > 0 && actionButton(context, 'drain-group', { name, group, revision }, { jobs }),
  ];
  const paused = html`<b class="wrong">paused</b>`;
  const main = html`${figures({
    state: isPaused ? paused : 'not paused',
    queue: [link(url('queue', { name }), inline(name)), isQueuePaused && [', ', paused]],
  })}
<div class="chips">${tabs}<span class="actions">${actions}</span></div>
<h2>${state === 'waiting' ? 'Waiting jobs, in the order they will run' : `${capitalize(state)} jobs`}</h2>
${
  state === 'failed' && !readsFailed
    ? html`<p class="empty">The queue has too many failed jobs to search here. Run <code>coterie queue list</code> with <code>--state failed</code> and <code>--group</code>.</p>`
    : await groupJobs(context, name, group, state)
}`;
  return { title: 'Group', header: groupHeader(context), main };
}

async function groupJobs(context: PageContext, name: string, group: string, state: JobState): Promise<Content> {
  const { store, query } = context;
  const skip = numberParameter(query, 'skip');
  const found: KeyValue[] = [];
  let count = 0;
  for await (const kv of groupStateKeys(store, queueKeys(name), group, state, {})) {
    count += 1;
    if (count > skip && found.push(kv) > JOBS_PER_PAGE) break;
    await yieldIfDue(store);
  }
  const list = { name, group, state };
  const { rows, covered } = await jobRows(context, name, found, list);
  const next = covered < found.length ? url('group', { ...list, skip: skip + covered }) : null;
  return [
    rows.length === 0 ? html`<p class="empty">No ${state} jobs${skip > 0 && ' on this page'}.</p>` : rows,
    pager(skip === 0 ? null : url('group', list), next),
  ];
}
