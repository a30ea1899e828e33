/** Finds a job by its id, and shows its timeline, value, result, progress and error. */

import { formatDuration } from '../../../kernel/duration.ts';
import { type Content, type Html, html } from '../../../kernel/html/template.ts';
import { toByteString } from '../../api/byte-string.ts';
import type { JobHistory, JobOutcome, JobProgress } from '../../api/calls/job-record.ts';
import { nameIn } from '../../api/queue-keys.ts';
import { toBytes, toText } from '../../client/kv/bytes.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import { op } from '../../client/kv/operations.ts';
import { keysRead } from '../../client/kv/results.ts';
import { figures, formatTime, note } from '../../pages/elements.ts';
import { hasDelay } from '../../recipes/queue/admin/change-delay.ts';
import { type FoundJob, findJob } from '../../recipes/queue/admin/find-job.ts';
import { chosenGroup } from '../../recipes/queue/records/debounce-keys.ts';
import { firstPosition, isBlank } from '../../recipes/queue/records/job-body.ts';
import { type JobKeys, JobState, type StateKey, timeMs } from '../../recipes/queue/records/job-keys.ts';
import { actionButton } from '../actions.ts';
import { orRefusal, type PageContext, requiredParameter } from '../context.ts';
import { errorGroupOf, errorOf } from '../error-groups.ts';
import type { View } from '../frame.ts';
import { groupLink } from '../group-links.ts';
import { link, type Parameters, table, url } from '../html.ts';
import { jobParameters, jobSearch, jobUrl, queueKeys, resolveJobId } from '../job-links.ts';
import { keyParameters } from '../key-links.ts';
import { findSubprefixes, readableParts, scanKeys } from '../key-scan.ts';
import { fromCursor, toCursor } from '../named.ts';
import { searchOn } from '../search-on.ts';
import { block, inline, unescapeBytes, valueBlock } from '../text.ts';
import { yieldIfDue } from '../time-slice.ts';
import { blockerOf, holder, jobButtons, STACK_BYTES_SHOWN, valueIn, workerLabel } from './job-list.ts';

const VALUE_BYTES_SHOWN = 32 << 10;
const QUEUES_SEARCHED_MAX = 200;
const KEYS_SEARCHED_MAX = 10_000;
const EXPIRY = 'A job that has left its queue is kept for keepResultsMs, by default one hour.';

export function jobHeader({ query }: PageContext): Html {
  const [name, id, isCut] = [query.get('name') ?? '', query.get('id') ?? '', query.has('digest')];
  return html`<h1>Job ${inline(id)}${isCut && '…'}</h1>${jobSearch(name, isCut ? '' : id)}`;
}

export async function jobPage(context: PageContext): Promise<View> {
  const name = context.query.get('name') ?? '';
  const main = name === '' ? await searchQueues(context) : await showJob(context, name);
  const frame = { title: 'Job', header: jobHeader(context) };
  if (main !== null) return { ...frame, main };
  const queue = link(url('queue', { name }), inline(name));
  return {
    ...frame,
    status: 404,
    main: html`<p class="empty">The queue ${queue} has no job with this id. ${EXPIRY}</p>`,
  };
}

/** Returns the interpretations of a typed job id, in order: verbatim, unescaped, and trimmed of pasted spaces. */
function readings(given: string): string[] {
  const unescaped = toText(unescapeBytes(given)).toWellFormed();
  return [...new Set([given, unescaped, given.trim()])].filter((id) => id !== '');
}

async function searchQueues(context: PageContext): Promise<Content> {
  const id = requiredParameter(context.query, 'id');
  if (readableParts(context, 'queue/').length === 0)
    return html`<p class="empty">Your roles do not allow reading queues.</p>`;
  const { names, next } = await searchOn(context, findQueuesWithJob, (found) => found.names.length > 0);
  const more = next !== null && note(link(url('job', next), 'Search more queues →'));
  const only = names.length === 1 && names[0] !== undefined ? await showJob(context, names[0]) : null;
  const rows = names.map((name) => [link(url('job', { name, id }), inline(name))]);
  const isWhole = next === null && !context.query.has('after');
  const scope = isWhole ? 'No queue that you may read' : 'None of the queues searched for this page';
  return [only ?? table(['Queues with this job'], rows, `${scope} has a job with this id. ${EXPIRY}`), more];
}

async function findQueuesWithJob(
  context: PageContext,
): Promise<{ readonly names: readonly string[]; readonly next: Parameters | null }> {
  const { store, query } = context;
  const [id, after] = [requiredParameter(query, 'id'), query.get('after') ?? ''];
  const { prefixes, next } = await findSubprefixes(context, 'queue/', QUEUES_SEARCHED_MAX, fromCursor(after));
  const names: string[] = [];
  for (const name of prefixes.flatMap((each) => nameIn('queue', each) ?? [])) {
    await yieldIfDue(store);
    const keys = queueKeys(name);
    const success = readings(id).flatMap((each) => [op.count(keys.body(each)), op.count(keys.outcome(each))]);
    const read = await orRefusal('permissionDenied', store.commit({ success }));
    if (read !== 'permissionDenied' && read.results.some((each) => each.type === 'get' && each.count > 0))
      names.push(name);
  }
  return { names, next: next === null ? null : { id, after: toCursor(next) } };
}

/** Resolves with null if there is no such job. */
async function showJob(context: PageContext, name: string): Promise<Content> {
  const keys = queueKeys(name);
  const given = await resolveJobId(context, keys);
  for (const id of given === null ? [] : readings(given)) {
    const job: FoundJob = await findJob(context.store, keys, id, {}, []);
    if (job.type === 'queued') return queuedJob(context, name, job.stateKey, job.body);
    if (job.type === 'removed') return removedJob(name, job.outcome, await formerBody(context, keys, id));
    if (job.type === 'elsewhere') return searchStates(context, name, id);
  }
  return null;
}

/** Searches a page of state keys for a job that an older release has moved, and that the index therefore misses. */
async function searchStates(context: PageContext, name: string, id: string): Promise<Content> {
  const { store, query } = context;
  const keys = queueKeys(name);
  const start = fromCursor(query.get('from') ?? '');
  const prefixes = JobState.flatMap((state) => keys.stateRanges(state).map(({ prefix }) => prefix)).sort();
  let [examinedMax, from] = [KEYS_SEARCHED_MAX, ''];
  for (const prefix of prefixes) {
    const { found, last, examined } = await scanKeys(context, {
      prefix: toByteString(toBytes(prefix, 'a prefix')),
      start,
      foundMax: 1,
      examinedMax: Math.max(1, examinedMax),
      matches: ({ keyText }) => keys.parse(keyText).id === id,
    });
    const success = found.flatMap(({ key }) => [op.get(key), op.get(keys.body(id))]);
    const [kv, body] =
      found.length === 0 ? [] : (await store.commit({ success })).results.map((each) => keysRead(each)[0]);
    if (kv !== undefined && body !== undefined) return queuedJob(context, name, keys.readLeniently(kv), body);
    examinedMax -= examined;
    if (last === null) continue;
    from = toCursor(toByteString(last.key));
    break;
  }
  return html`<p class="empty">This job exists, but its state was not found among the keys searched for this page. Workers of release 0.3 or earlier did not record where they moved a job. ${link(jobUrl(name, id, { from }), from === '' ? 'Search from the beginning' : 'Continue the search →')}</p>`;
}

async function queuedJob(context: PageContext, name: string, job: StateKey, body: KeyValue): Promise<Content> {
  const { state, ownerOrTime, progress } = job;
  const { attempts, priority = null, deadLetterOf, stack, reported, dueMicros } = progress;
  const group = chosenGroup(progress);
  const isGroupPaused = group !== undefined && (await context.store.queue(name).isPaused({ group }));
  const isHeld = state === 'active' && (await context.store.get(queueKeys(name).worker(ownerOrTime))) !== null;
  const error = errorOf(job);
  const history = { ...progress, ...(state === 'active' && { worker: ownerOrTime }) };
  const events = pastEvents(history, attempts);
  const first = firstPosition(job.id, body);
  if (progress.addedMicros === undefined && first !== null && attempts === 0 && state === 'waiting')
    events.push(event('Added', first.micros / 1_000));
  if (state === 'failed') events.push(event(html`<b class="wrong">Failed</b>`, timeMs(job), took(progress)));
  else if (state === 'active')
    events.push(event(html`Now ${holder(job, isHeld)}`, null, !isHeld && 'The next worker will queue it again.'));
  else {
    if (progress.finishedAtMs !== undefined) events.push(event('Attempt ended', progress.finishedAtMs, took(progress)));
    const label = state === 'delayed' ? 'Due' : `Waiting${job.isBlocked ? ` for ${blockerOf(job)}` : ''}`;
    events.push(event(label, timeMs(job)));
    if (job.isBlocked && dueMicros !== undefined) events.push(event('Due', dueMicros / 1_000));
  }
  const similar =
    state === 'failed' && link(url('queue', { name, state, error: errorGroupOf(job) }), 'Jobs with this error');
  return html`${figures({
    state: state === 'failed' ? html`<b class="wrong">failed</b>` : state,
    queue: link(url('queue', { name, state }), inline(name)),
    attempts,
    priority,
    group: group !== undefined && [groupLink(name, group), isGroupPaused && html`, <b class="wrong">paused</b>`],
    'dead letter of':
      deadLetterOf !== undefined && link(jobUrl(deadLetterOf.queue, deadLetterOf.id), inline(deadLetterOf.id)),
  })}
<div class="heading">${similar}<span class="actions">${hasDelay(job) && delayForm(context, jobParameters(name, job.id))}${jobButtons(context, name, job)}</span></div>
${error !== null && errorSection(state === 'failed' ? 'Error' : 'Error of an earlier attempt', error)}
${deadLetterOf !== undefined && errorSection('Error of the original job', deadLetterOf.error)}
${timeline(events, progress)}
<div class="heading"><h2>Value</h2><span class="actions">${link(url('key', keyParameters('key', body.key)), 'Key')}</span></div>${valueBlock(valueIn(body), VALUE_BYTES_SHOWN)}
${jsonSection('Progress', reported)}
${stack !== undefined && html`<h2>Stack trace</h2>${block(stack, STACK_BYTES_SHOWN)}`}`;
}

export function delayForm(context: PageContext, job: Parameters, typed = ''): Content {
  const input = html`<input name="value" size="18" aria-label="New delay, from now" placeholder="From now, such as 2h" value="${typed}" required> `;
  return actionButton(context, 'change-delay', job, { input });
}

/** Reads a finished job's value from history, because it is deleted in the revision that writes the outcome. */
async function formerBody({ store }: PageContext, keys: JobKeys, id: string): Promise<KeyValue | null> {
  const outcome = await store.get(keys.outcome(id));
  if (outcome === null) return null;
  const body = await orRefusal('compacted', store.get(keys.body(id), { revision: outcome.modRevision - 1 }));
  return body === 'compacted' || body === null || isBlank(body) ? null : body;
}

function removedJob(name: string, outcome: JobOutcome | null, body: KeyValue | null): Content {
  const queue = link(url('queue', { name }), inline(name));
  if (outcome === null)
    return [figures({ state: 'completed', queue }), note('The queue kept only the id of this job.')];
  const { state, attempts, result, error, reported, finishedAtMs } = outcome;
  const group = chosenGroup(outcome);
  const events = pastEvents(outcome, attempts);
  if (state === 'completed')
    events.push(event(html`<b class="right">Completed</b>`, finishedAtMs ?? null, took(outcome)));
  else {
    if (finishedAtMs !== undefined) events.push(event('Attempt ended', finishedAtMs, took(outcome)));
    events.push(event(state === 'cancelled' ? 'Cancelled' : 'Discarded', null));
  }
  return html`${figures({ state, queue, attempts, group: group !== undefined && inline(group) })}
${error !== undefined && errorSection(state === 'completed' ? 'Why the result is not stored' : 'Error', error)}
${timeline(events, outcome)}
${jsonSection('Result', result)}
${state === 'completed' && result === undefined && error === undefined && html`<h2>Result</h2>${note('The handler returned nothing.')}`}
${jsonSection('Progress', reported)}
<h2>Value</h2>${body === null ? note('The value was deleted when the job left its queue, and is no longer in history.') : valueBlock(valueIn(body), VALUE_BYTES_SHOWN)}`;
}

function pastEvents({ addedMicros, startedAtMs, worker }: JobHistory, attempts: number): Html[] {
  const started = attempts > 0 ? `Attempt ${attempts} started` : 'Last attempt started';
  return [
    ...(addedMicros === undefined ? [] : [event('Added', addedMicros / 1_000)]),
    ...(startedAtMs === undefined
      ? []
      : [event(started, startedAtMs, worker !== undefined && html`on ${workerLabel(worker)}`)]),
  ];
}

export function took({ startedAtMs, finishedAtMs }: JobHistory): Content {
  if (startedAtMs === undefined || finishedAtMs === undefined) return false;
  const ms = Math.max(0, finishedAtMs - startedAtMs);
  return `after ${ms < 1_000 ? `${ms} ms` : formatDuration(ms, 1)}`;
}

function event(label: Content, atMs: number | null, detail: Content = false): Html {
  return html`<li>${label} <span class="quiet">${atMs !== null && formatTime(new Date(atMs))}${atMs !== null && detail !== false && ' · '}${detail}</span></li>`;
}

function timeline(events: readonly Html[], { attempts, addedMicros }: JobProgress | JobOutcome): Html {
  const isOlder = addedMicros === undefined;
  return html`<h2>Timeline</h2><ol class="timeline">${events}</ol>${attempts > 1 && note('Only the latest attempt is recorded.')}${isOlder && note('Release 0.3 and earlier record no other times for a job.')}`;
}

function errorSection(title: string, error: string): Html {
  return html`<h2>${title}</h2><p class="wrong">${inline(error, STACK_BYTES_SHOWN)}</p>`;
}

function jsonSection(title: string, value: unknown): Content {
  return value !== undefined && html`<h2>${title}</h2>${valueBlock(JSON.stringify(value), VALUE_BYTES_SHOWN)}`;
}
