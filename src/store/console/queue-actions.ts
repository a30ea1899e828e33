/** The console's writes to queues: on one job, on failed jobs in bulk, on a group, and on the queue itself. */
import { type DurationRule, readDuration } from '../../kernel/duration.ts';
import { html } from '../../kernel/html/template.ts';
import { CONSOLE_ACTION } from '../api/console.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';
import { type DrainCursor, drainQueue } from '../recipes/queue/admin/drain-queue.ts';
import { FailedJobChanges } from '../recipes/queue/admin/failed-jobs.ts';
import { type GroupOption, selectedGroup } from '../recipes/queue/admin/group-option.ts';
import { LIMITS } from '../recipes/queue/limits.ts';
import { DELAY_MS_MAX } from '../recipes/queue/producer/new-jobs.ts';
import { DEFAULT_KEEP_MS, JobOutcomes } from '../recipes/queue/records/job-outcomes.ts';
import { ACTIONS, type ActionName, type BulkAction, type JobAction, type PauseAction, subjectOf } from './actions.ts';
import { numberParameter, type PageContext, requiredParameter } from './context.ts';
import { changeFailedJobs, FAILED_LIMITS } from './failed-jobs.ts';
import type { View } from './frame.ts';
import { link, type Parameters, pick, url } from './html.ts';
import { jobUrl, queueKeys, resolveJobId } from './job-links.ts';
import { fromCursor, toCursor } from './named.ts';
import { type NoticeName, noticeParameters, renderNotice } from './notices.ts';
import { inline } from './text.ts';

const DELAY: DurationRule = { minMs: 0, maxMs: DELAY_MS_MAX };

/** Returns the page of the queue or group from which an action was sent, with a notice. */
function listUrl(query: URLSearchParams, notice: NoticeName): string {
  const list = pick(query, 'name', 'group', 'state', 'after', 'before', 'error');
  return pageUrl({ ...list, ...noticeParameters(notice, subjectOf(query)) });
}

function pageUrl(parameters: Parameters & { readonly group?: Parameters[string] }): string {
  return url(parameters.group === undefined ? 'queue' : 'group', parameters);
}

function groupOption(query: URLSearchParams, action: ActionName): GroupOption {
  if (ACTIONS[action].object === 'group') return { group: requiredParameter(query, 'group') };
  if (!query.has('group')) return {};
  throw new InvalidArgumentError(`"${action}" acts on the whole queue: for a group, use "${action}-group"`);
}

export async function changePause({ store, query }: PageContext, action: PauseAction): Promise<string> {
  const call = action === 'pause' || action === 'pause-group' ? 'pause' : 'resume';
  await store.queue(requiredParameter(query, 'name'))[call](groupOption(query, action));
  return listUrl(query, action);
}

/** @param delay  the text that was typed for `change-delay` */
export async function changeJob(context: PageContext, action: JobAction, delay = ''): Promise<string> {
  const { store, query } = context;
  const name = requiredParameter(query, 'name');
  const queue = store.queue(name);
  const id = await resolveJobId(context, queueKeys(name));
  const change = async (id: string): Promise<boolean | number> => {
    if (action === 'run-now') return queue.changeDelay(id, 0);
    if (action !== 'change-delay') return queue[action](id);
    return queue.changeDelay(id, readDuration(delay, 'the delay', DELAY, InvalidArgumentError));
  };
  // A retry that requeues no job may still have deleted a superseded job, so its notice must not say "unchanged".
  const ifNoEffect = action === 'retry' ? 'not-retried' : 'unchanged';
  const notice = id !== null && (await change(id)) ? action : ifNoEffect;
  if (id === null || query.has('state')) return listUrl(query, notice);
  return jobUrl(name, id, noticeParameters(notice, subjectOf(query)));
}

export async function changeFailed(
  { store, query }: PageContext,
  action: 'retry-failed' | 'discard-failed',
): Promise<string | View> {
  const name = requiredParameter(query, 'name');
  const keys = queueKeys(name);
  requiredParameter(query, 'revision');
  const [group, revision] = [query.get('error') ?? '', numberParameter(query, 'revision')];
  const [start, before] = [fromCursor(query.get('start') ?? ''), numberParameter(query, 'changed')];
  const failed = new FailedJobChanges(store, keys, new JobOutcomes(keys, DEFAULT_KEEP_MS));
  const step = await changeFailedJobs(store, keys, { group, revision, start }, (stateKeys) =>
    failed.changeScanned(action === 'retry-failed' ? 'retry' : 'discard', stateKeys, {}),
  );
  const changed = before + step.changed;
  const list = { name, state: 'failed' };
  if (step.next === null) {
    const notice = action === 'retry-failed' && changed === 0 ? 'none-retried' : action;
    return url('queue', { ...list, ...noticeParameters(notice, subjectOf(query), changed) });
  }
  const cursor = Buffer.from(step.next, 'latin1').toString('base64url');
  return continuation(action, list, changed, { error: group, revision, start: cursor });
}

export async function drain({ store, query }: PageContext, action: 'drain' | 'drain-group'): Promise<string | View> {
  const name = requiredParameter(query, 'name');
  const keys = queueKeys(name);
  requiredParameter(query, 'revision');
  const group = selectedGroup('drain()', groupOption(query, action));
  const list = { name, group, state: 'waiting' };
  let cursor: DrainCursor = {
    revision: numberParameter(query, 'revision'),
    start: fromCursor(query.get('start') ?? ''),
    removed: numberParameter(query, 'changed'),
    removedBeforePass: query.has('earlier') ? numberParameter(query, 'earlier') : null,
  };
  const endMs = store.clock.now() + FAILED_LIMITS.actionMs;
  let examined = 0;
  for await (cursor of drainQueue(store, keys, new JobOutcomes(keys, DEFAULT_KEEP_MS), cursor, {}, group)) {
    examined += LIMITS.pageKeys;
    if (examined < FAILED_LIMITS.actionJobs && store.clock.now() < endMs) continue;
    const { revision, start, removed, removedBeforePass } = cursor;
    return continuation(action, list, removed, {
      revision,
      start: toCursor(start),
      earlier: removedBeforePass ?? undefined,
    });
  }
  return pageUrl({ ...list, ...noticeParameters(action, subjectOf(query), cursor.removed) });
}

/** Returns a page that sends the next request of an action. */
function continuation(
  action: BulkAction,
  list: { readonly name: string; readonly group?: string | undefined; readonly state: string },
  changed: number,
  parameters: Parameters,
): View {
  const { name, group } = list;
  const rest = url(CONSOLE_ACTION, { do: action, name, group, changed, ...parameters });
  return {
    title: 'Queue',
    header: html`<h1>Queue ${inline(name)}</h1>`,
    main: html`<p class="notice" role="status">${renderNotice(action, group ?? name, changed)} There are more to examine: keep this page open.</p>
<form method="post" enctype="text/plain" action="${rest}" data-continue><button>Continue</button></form> ${link(pageUrl(list), 'Stop')}`,
  };
}
