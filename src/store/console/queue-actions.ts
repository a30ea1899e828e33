/** The console's writes to queues: on one job, on failed jobs in bulk, and on the queue itself. */
import { type DurationRule, readDuration } from '../../kernel/duration.ts';
import { type Content, html } from '../../kernel/html/template.ts';
import { CONSOLE_ACTION } from '../api/console.ts';
import { InvalidArgumentError } from '../client/kv/errors.ts';
import { keyPrefix } from '../recipes/names.ts';
import { type DrainCursor, drainQueue } from '../recipes/queue/admin/drain-queue.ts';
import { discardJob } from '../recipes/queue/admin/remove-job.ts';
import { retryJob } from '../recipes/queue/admin/retry-job.ts';
import { LIMITS } from '../recipes/queue/limits.ts';
import { DELAY_MS_MAX } from '../recipes/queue/producer/new-jobs.ts';
import type { StateKey } from '../recipes/queue/records/job-keys.ts';
import { DEFAULT_KEEP_MS, JobOutcomes } from '../recipes/queue/records/job-outcomes.ts';
import { mayWrite, numberParameter, type PageContext, requiredParameter, type Viewer } from './context.ts';
import { changeFailedJobs, FAILED_LIMITS } from './failed-jobs.ts';
import { type Form, valueIn } from './form.ts';
import type { View } from './frame.ts';
import { link, type Parameters, url } from './html.ts';
import { jobUrl, queueKeys, resolveJobId } from './job-links.ts';
import { prefixSpan } from './key-scan.ts';
import { fromCursor, toCursor } from './named.ts';
import { countJobs } from './queue-health.ts';
import { inline } from './text.ts';

const ACTIONS = {
  retry: { label: 'Retry', notice: 'The job was queued again.' },
  discard: { label: 'Discard', notice: 'The job was deleted.' },
  cancel: { label: 'Cancel', notice: 'The job was cancelled.' },
  'run-now': { label: 'Run now', notice: 'The job is due now.' },
  'change-delay': { label: 'Change delay', notice: 'The job has a new due time.' },
  pause: { label: 'Pause', notice: 'The queue was paused.' },
  resume: { label: 'Resume', notice: 'The queue was resumed.' },
  drain: { label: 'Drain', notice: 'Removed #.' },
  'retry-failed': { label: 'Retry all', notice: 'Queued # again.' },
  'discard-failed': { label: 'Discard all', notice: 'Deleted #.' },
} as const;

const DELAY: DurationRule = { minMs: 0, maxMs: DELAY_MS_MAX };

type QueueAction = keyof typeof ACTIONS;

export function isQueueAction(name: string | null): name is QueueAction {
  return Object.hasOwn(ACTIONS, name ?? '');
}

function mayChangeQueue(viewer: Viewer, name: string): boolean {
  return mayWrite(viewer, prefixSpan(keyPrefix('queue', name)));
}

interface ButtonOptions {
  readonly label?: string;
  readonly question?: string;
  /** The form's field `value`. */
  readonly input?: Content;
}

/** Renders nothing for a viewer who may not change the queue. */
export function queueButton(
  viewer: Viewer,
  action: QueueAction,
  parameters: Parameters & { readonly name: string },
  { label = ACTIONS[action].label, question, input }: ButtonOptions = {},
): Content {
  return (
    mayChangeQueue(viewer, parameters.name) &&
    html`<form method="post" enctype="text/plain" action="${url(CONSOLE_ACTION, { do: action, ...parameters })}"${question !== undefined && html` data-confirm="${question}"`}>${input ?? false}<button>${label}</button></form> `
  );
}

/** Resolves with the URL of the page to show next, or with a page that continues the action. */
export async function runQueueAction(
  context: PageContext,
  action: QueueAction,
  readForm: () => Promise<Form>,
): Promise<string | View> {
  const { store, query } = context;
  const name = requiredParameter(query, 'name');
  const queue = store.queue(name);
  if (action === 'retry-failed' || action === 'discard-failed') return changeInBulk(context, action, name);
  if (action === 'drain') return drain(context, name);
  const list = {
    name,
    ...Object.fromEntries(['state', 'after', 'before', 'error'].map((each) => [each, query.get(each) ?? ''])),
  };
  if (action === 'pause' || action === 'resume') {
    await queue[action]();
    return url('queue', { ...list, notice: action });
  }
  const id = await resolveJobId(context, queueKeys(name));
  const change = async (id: string): Promise<boolean | number> => {
    if (action === 'run-now') return queue.changeDelay(id, 0);
    if (action !== 'change-delay') return queue[action](id);
    return queue.changeDelay(id, readDuration(valueIn(await readForm()), 'the delay', DELAY, InvalidArgumentError));
  };
  const notice = id !== null && (await change(id)) ? action : noticeOfNoEffect(action);
  return id === null || query.has('state') ? url('queue', { ...list, notice }) : jobUrl(name, id, { notice });
}

/** A retry that queues no job may still have deleted one. */
function noticeOfNoEffect(action: QueueAction): string {
  return action === 'retry' || action === 'retry-failed' ? 'not-retried' : 'unchanged';
}

async function changeInBulk(
  { store, query }: PageContext,
  action: 'retry-failed' | 'discard-failed',
  name: string,
): Promise<string | View> {
  const keys = queueKeys(name);
  requiredParameter(query, 'revision');
  const [group, revision] = [query.get('error') ?? '', numberParameter(query, 'revision')];
  const [start, before] = [fromCursor(query.get('start') ?? ''), numberParameter(query, 'changed')];
  const outcomes = new JobOutcomes(keys, DEFAULT_KEEP_MS);
  const change = (job: StateKey): Promise<boolean> =>
    action === 'retry-failed' ? retryJob(store, keys, outcomes, job) : discardJob(store, keys, outcomes, job);
  const step = await changeFailedJobs(store, keys, { group, revision, start }, change);
  const changed = before + step.changed;
  const list = { name, state: 'failed' };
  if (step.next === null)
    return url('queue', { ...list, notice: changed === 0 ? noticeOfNoEffect(action) : `${action}.${changed}` });
  const cursor = Buffer.from(step.next, 'latin1').toString('base64url');
  return continuation(action, list, changed, { error: group, revision, start: cursor });
}

async function drain({ store, query }: PageContext, name: string): Promise<string | View> {
  const keys = queueKeys(name);
  requiredParameter(query, 'revision');
  const list = { name, state: 'waiting' };
  let cursor: DrainCursor = {
    revision: numberParameter(query, 'revision'),
    start: fromCursor(query.get('start') ?? ''),
    removed: numberParameter(query, 'changed'),
    removedBeforePass: numberParameter(query, 'earlier'),
  };
  const endMs = store.clock.now() + FAILED_LIMITS.actionMs;
  let examined = 0;
  for await (cursor of drainQueue(store, keys, new JobOutcomes(keys, DEFAULT_KEEP_MS), cursor, {})) {
    examined += LIMITS.pageKeys;
    if (examined < FAILED_LIMITS.actionJobs && store.clock.now() < endMs) continue;
    const { revision, start, removed, removedBeforePass } = cursor;
    return continuation('drain', list, removed, { revision, start: toCursor(start), earlier: removedBeforePass });
  }
  return url('queue', { ...list, notice: `drain.${cursor.removed}` });
}

/** Returns a page that sends the next request of an action. */
function continuation(
  action: QueueAction,
  list: { readonly name: string; readonly state: string },
  changed: number,
  parameters: Parameters,
): View {
  const { name } = list;
  const rest = url(CONSOLE_ACTION, { do: action, name, changed, ...parameters });
  return {
    title: 'Queue',
    isLive: false,
    header: html`<h1>Queue ${inline(name)}</h1>`,
    main: html`<p class="notice" role="status">${describe(action, changed)} There are more to examine: keep this page open.</p>
<form method="post" enctype="text/plain" action="${rest}" data-continue><button>Continue</button></form> ${link(url('queue', list), 'Stop')}`,
  };
}

function describe(action: QueueAction, count: number): string {
  return ACTIONS[action].notice.replace('#', countJobs(count));
}

/** A URL selects one of the fixed notices and a number, so a link cannot put its own words on a page. */
export function queueNotice(query: URLSearchParams): string | null {
  const [, action = '', count] = /^([a-z-]+)(?:\.(\d{1,15}))?$/.exec(query.get('notice') ?? '') ?? [];
  return isQueueAction(action) ? describe(action, Number(count ?? 0)) : null;
}
