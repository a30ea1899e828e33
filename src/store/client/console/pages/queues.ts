/** Lists queues, and shows the jobs of one queue by state. */

import { formatDuration } from '../../../../kernel/duration.ts';
import { type Content, type Html, html } from '../../../../kernel/html/template.ts';
import { toByteString } from '../../../api/byte-string.ts';
import { type QueueStatus, readQueueStatus } from '../../../api/calls/queue-stats.ts';
import { figures, formatTime, note } from '../../../pages/elements.ts';
import { toBytes } from '../../kv/bytes.ts';
import { InvalidArgumentError } from '../../kv/errors.ts';
import type { KeyValue } from '../../kv/key-value.ts';
import { reader } from '../../recipes/listing.ts';
import { keyPrefix } from '../../recipes/names.ts';
import { isBlank } from '../../recipes/queue/job-body.ts';
import { JobKeys, JobState, type StateKey, timeMs } from '../../recipes/queue/job-keys.ts';
import { parseWorkerName } from '../../recipes/queue/worker-name.ts';
import type { Store } from '../../store.ts';
import { actionButton } from '../actions.ts';
import { type PageContext, requiredParameter } from '../context.ts';
import type { View } from '../frame.ts';
import { link, pager, table, url } from '../html.ts';
import { keyLink, keyParameters, resolveStart } from '../key-links.ts';
import { scanKeys } from '../key-scan.ts';
import { nameSearch, readNamedPage } from '../named.ts';
import { block, inline } from '../text.ts';
import { yieldIfDue } from '../time-slice.ts';

const JOBS_PER_PAGE = 25;
/** A page of jobs ends once it has read this many bytes. */
const JOB_BYTES_MAX = 4 << 20;
const VALUE_BYTES_SHOWN = 400;
const ERROR_BYTES_SHOWN = 1_000;
const STACK_BYTES_SHOWN = 12_000;

export function queuesHeader(context: PageContext): Html {
  return html`<h1>Queues</h1>${nameSearch('queues', context)}`;
}

export async function queuesPage(context: PageContext): Promise<View> {
  const frame = { title: 'Queues', header: queuesHeader(context) };
  const page = await readNamedPage(context, 'queue', (name) => readStatus(context.store, name));
  if (page === null)
    return {
      ...frame,
      status: 403,
      main: html`<p class="empty">Your roles do not allow reading these queues. A queue needs read permission for the prefix <code>queue/NAME/</code>.</p>`,
    };
  const rows = page.statuses.map(({ name, counts, isPaused, oldestWaitingMs, workers }): Content[] => [
    [link(url('queue', { name }), inline(name)), isPaused && html` <b class="wrong">paused</b>`],
    ...JobState.map((state) => {
      const count =
        state === 'failed' && counts.failed > 0 ? html`<b class="wrong">${counts.failed}</b>` : counts[state];
      return counts[state] === 0 ? 0 : link(url('queue', { name, state }), count);
    }),
    oldestWaitingMs !== null && formatDuration(oldestWaitingMs, 0),
    workers,
  ]);
  const headings = ['Queue', 'Waiting', 'Delayed', 'Active', 'Failed', 'Oldest waiting', 'Workers'];
  return { ...frame, main: [table(headings, rows, 'No queues.'), page.pager] };
}

export async function queuePage(context: PageContext): Promise<View> {
  const { store, query } = context;
  const name = requiredParameter(query, 'name');
  const frame = { title: 'Queue', header: html`<h1>Queue ${inline(name)}</h1>` };
  const status = await readStatus(store, name);
  if (status === null) return { ...frame, main: html`<p class="empty">This queue has no jobs and no workers.</p>` };
  const { counts, isPaused, workers, oldestWaitingMs } = status;
  const state = chooseState(query.get('state'), status);
  const keys = new JobKeys(keyPrefix('queue', name));
  const start = await resolveStart(context);
  const scan = await scanJobs(context, keys.stateRanges(state), start);
  const jobs: Content[] = [];
  let [last, bytes] = [scan.last, 0];
  for (const [at, listed] of scan.found.entries()) {
    await yieldIfDue(store);
    const kv = await store.get(listed.key);
    const job = kv && parseJob(keys, kv);
    const body = job && (await store.get(keys.body(job.id)));
    if (kv !== null && job === null) jobs.push(html`<div class="job">${keyLink(kv.key)} is not a job.</div>`);
    if (job !== null && body !== null && !isBlank(body)) jobs.push(describeJob(context, name, job, body));
    bytes += (kv?.value.length ?? 0) + (body?.value.length ?? 0);
    if (bytes > JOB_BYTES_MAX && at < scan.found.length - 1) {
      last = listed;
      break;
    }
  }
  const isInOrder = scan.found.every(({ keyText }) => keyText.startsWith(keys.stateKeys(state).prefix));
  const tabs = JobState.map(
    (each) =>
      html`<a href="${url('queue', { name, state: each })}"${each === state && html` aria-current="true"`}>${each} ${counts[each]}</a>`,
  );
  const main = html`${figures({
    status: isPaused ? html`<b class="wrong">paused</b>` : 'running',
    workers,
    'oldest waiting job': oldestWaitingMs === null ? 'none' : formatDuration(oldestWaitingMs, 0),
  })}
<div class="chips">${tabs}<span class="actions">${actionButton(context, isPaused ? 'resume' : 'pause', { name, state })}</span></div>
<h2>${state === 'waiting' && isInOrder ? 'Waiting jobs, in the order they will run' : `${state.charAt(0).toUpperCase()}${state.slice(1)} jobs`}</h2>
${jobs.length === 0 ? html`<p class="empty">No ${state} jobs${start !== '' && ' on this page'}.</p>` : jobs}
${pager(start === '' ? null : url('queue', { name, state }), last && url('queue', { name, state, ...keyParameters('after', last.key) }))}
${!context.allowWrites && state === 'failed' && jobs.length > 0 && note('Retrying a job needs a console with writes enabled.')}`;
  return { ...frame, main };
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

function readStatus(store: Store, name: string): Promise<QueueStatus | null> {
  return readQueueStatus(reader(store, {}), name, () => store.clock.date().getTime());
}

/** Without a choice, failed jobs come first, because they need an operator. */
function chooseState(given: string | null, { counts }: QueueStatus): JobState {
  if (given === null) return counts.failed > 0 ? 'failed' : 'waiting';
  const state = JobState.find((each) => each === given);
  if (state !== undefined) return state;
  throw new InvalidArgumentError(`"state" must be one of ${JobState.join(', ')}: got "${given.slice(0, 40)}"`);
}

/** Returns null for a key that some program wrote below the queue's prefix. */
function parseJob(keys: JobKeys, kv: KeyValue): StateKey | null {
  try {
    return keys.read(kv);
  } catch {
    return null;
  }
}

function describeJob(context: PageContext, name: string, job: StateKey, body: KeyValue): Html {
  const { id, state, ownerOrTime } = job;
  const { attempts, error, stack, priority, reported, group, deadLetterOf } = job.progress;
  const worker = parseWorkerName(ownerOrTime);
  const target = { name, id, state, after: context.query.has('digest') ? '' : (context.query.get('after') ?? '') };
  const buttons = (state === 'failed' ? (['retry', 'discard'] as const) : (['cancel'] as const)).map((action) =>
    actionButton(context, action, target),
  );
  const when = { waiting: 'since', delayed: 'due', failed: 'failed' };
  const facts = [
    state === 'active'
      ? html`worker ${inline(worker === null ? ownerOrTime : `${worker.pid} on ${worker.host}`)}`
      : `${when[state]} ${formatTime(new Date(timeMs(job)))}`,
    attempts > 0 && html` · ${attempts} ${attempts === 1 ? 'attempt' : 'attempts'}`,
    priority !== undefined && html` · priority ${priority}`,
    group !== undefined && html` · group ${inline(group)}`,
    job.isBlocked && ' · waits for its group',
    deadLetterOf !== undefined && html` · dead letter of ${inline(deadLetterOf.id)} in ${inline(deadLetterOf.queue)}`,
  ];
  // The JSON text has no line breaks. What follows the first one is the queue's own.
  const lineEnd = body.value.indexOf(0x0a);
  const value = lineEnd < 0 ? body.value : body.value.subarray(0, lineEnd);
  const message = typeof error === 'string' ? error : JSON.stringify(error ?? null);
  return html`<div class="job"><div><b>${link(url('key', keyParameters('key', body.key)), inline(id))}</b> <span class="quiet">${facts}</span> <span class="actions">${buttons}</span></div>
<p>${inline(value, VALUE_BYTES_SHOWN)}</p>
${reported !== undefined && html`<p><span class="quiet">progress</span> ${inline(JSON.stringify(reported))}</p>`}
${message !== 'null' && html`<p class="wrong">${inline(message, ERROR_BYTES_SHOWN)}</p>`}
${stack !== undefined && html`<details data-id="${id.slice(0, 200)}"><summary>Stack trace</summary>${block(stack, STACK_BYTES_SHOWN)}</details>`}</div>\n`;
}
