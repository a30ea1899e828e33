/** Shows jobs as the rows of a list. */
import { type Content, type Html, html } from '../../../kernel/html/template.ts';
import { toByteString } from '../../api/byte-string.ts';
import { toBytes } from '../../client/kv/bytes.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import { formatTime } from '../../pages/elements.ts';
import { dueDate, hasDelay } from '../../recipes/queue/admin/change-delay.ts';
import { chosenGroup } from '../../recipes/queue/records/debounce-keys.ts';
import { isBlank } from '../../recipes/queue/records/job-body.ts';
import { type StateKey, timeMs } from '../../recipes/queue/records/job-keys.ts';
import { parseWorkerName } from '../../recipes/queue/worker/worker-name.ts';
import { actionButton } from '../actions.ts';
import type { PageContext } from '../context.ts';
import { errorOf } from '../error-groups.ts';
import { groupLink } from '../group-links.ts';
import { link, type Parameters } from '../html.ts';
import { jobParameters, jobUrl, queueKeys } from '../job-links.ts';
import { keyLink } from '../key-links.ts';
import { toCursor } from '../named.ts';
import { block, inline } from '../text.ts';
import { yieldIfDue } from '../time-slice.ts';

export const JOBS_PER_PAGE = 25;
export const STACK_BYTES_SHOWN = 12_000;
/** A page of jobs ends once it has read this many bytes. */
export const JOB_BYTES_MAX: number = 4 << 20;
export const VALUE_BYTES_SHOWN = 400;
const ERROR_BYTES_SHOWN = 1_000;
const WHITE_SPACE = Buffer.from(' \t\n');

/**
 * Renders the first jobs that fit on a page, and resolves with how many of `listed` that covers.
 * @param list  the parameters of the page to which an action returns
 */
export async function jobRows(
  context: PageContext,
  name: string,
  listed: readonly Pick<StateKey, 'key'>[],
  list: Parameters,
): Promise<{ readonly rows: readonly Html[]; readonly covered: number }> {
  const { store } = context;
  const keys = queueKeys(name);
  const rows: Html[] = [];
  let [covered, bytes] = [0, 0];
  for (const { key } of listed) {
    if (covered === JOBS_PER_PAGE || bytes > JOB_BYTES_MAX) break;
    covered += 1;
    await yieldIfDue(store);
    const kv = await store.get(key);
    if (kv === null) continue;
    const job = keys.readLeniently(kv);
    const body = await store.get(keys.body(job.id));
    bytes += kv.value.length + (body?.value.length ?? 0);
    if (body !== null && !isBlank(body)) {
      const isHeld = job.state === 'active' && (await store.get(keys.worker(job.ownerOrTime))) !== null;
      rows.push(jobRow(context, name, job, body, isHeld, list));
    } else if ((await store.get(key)) !== null)
      rows.push(html`<div class="job">${keyLink(kv.key)} is not a job.</div>`);
  }
  return { rows, covered };
}

function jobRow(
  context: PageContext,
  name: string,
  job: StateKey,
  body: KeyValue,
  isHeld: boolean,
  list: Parameters,
): Html {
  const { id, state } = job;
  const { attempts, stack, priority, reported, deadLetterOf, addedMicros } = job.progress;
  const group = chosenGroup(job.progress);
  const when = { waiting: 'since', delayed: 'due', failed: 'failed' };
  const blockedUntil = job.isBlocked ? dueDate(job) : null;
  const facts = [
    state === 'active' ? holder(job, isHeld) : `${when[state]} ${formatTime(new Date(timeMs(job)))}`,
    blockedUntil !== null && ` · due ${formatTime(blockedUntil)}`,
    attempts > 0 && html` · ${attempts} ${attempts === 1 ? 'attempt' : 'attempts'}`,
    priority !== undefined && html` · priority ${priority}`,
    group !== undefined && html` · group ${groupLink(name, group)}`,
    job.isBlocked && ` · waits for ${blockerOf(job)}`,
    deadLetterOf !== undefined && html` · dead letter of ${inline(deadLetterOf.id)} in ${inline(deadLetterOf.queue)}`,
  ];
  // A job that an older release has moved is not in the id index, so the link includes the key at which to start the
  // search.
  const from = addedMicros === undefined ? toCursor(toByteString(toBytes(job.key, 'a key'))) : '';
  const error = errorOf(job);
  return html`<div class="job"><div><b>${link(jobUrl(name, id, { from }), inline(id))}</b> <span class="quiet">${facts}</span> <span class="actions">${jobButtons(context, name, job, list)}</span></div>
<p>${inline(valueIn(body), VALUE_BYTES_SHOWN)}</p>
${reported !== undefined && html`<p><span class="quiet">progress</span> ${inline(JSON.stringify(reported))}</p>`}
${error !== null && html`<p class="wrong">${inline(error, ERROR_BYTES_SHOWN)}</p>`}
${stack !== undefined && html`<details data-id="${id.slice(0, 200)}"><summary>Stack trace</summary>${block(stack, STACK_BYTES_SHOWN)}</details>`}</div>\n`;
}

export function jobButtons(context: PageContext, name: string, job: StateKey, list: Parameters = {}): Content {
  const target = { ...list, ...jobParameters(name, job.id) };
  if (job.state !== 'failed') {
    return [hasDelay(job) && actionButton(context, 'run-now', target), actionButton(context, 'cancel', target)];
  }
  return [actionButton(context, 'retry', target), actionButton(context, 'discard', target)];
}

/** Names what a blocked job waits for. */
export function blockerOf({ progress }: StateKey): string {
  return chosenGroup(progress) === undefined ? 'the previous job of its debounce key' : 'its group';
}

/** Names the worker of an active job. */
export function holder({ ownerOrTime }: StateKey, isAlive: boolean): Html {
  return html`held by ${workerLabel(ownerOrTime)}${!isAlive && html`, <b class="wrong">which is gone</b>`}`;
}

export function workerLabel(name: string): Html {
  const worker = parseWorkerName(name);
  return worker === null
    ? html`${inline(name)} (release 0.3 or earlier, host unknown)`
    : html`${inline(worker.host)} pid ${String(worker.pid)}`;
}

/** Returns a job's JSON value, without the trailing white space in which the queue encodes the job's position. */
export function valueIn({ value }: KeyValue): Uint8Array {
  return value.subarray(0, value.findLastIndex((byte) => !WHITE_SPACE.includes(byte)) + 1);
}
