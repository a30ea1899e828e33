/**
 * Shows a queue's recently completed jobs. Outcomes are stored by id, so the newest cannot be read as a range. Their ids
 * come from sorting a bounded number of keys by revision.
 */
import { type Content, type Html, html } from '../../../kernel/html/template.ts';
import { type JobOutcome, outcomeFormat } from '../../api/calls/job-record.ts';
import type { KeyValue } from '../../client/kv/key-value.ts';
import { keysRead } from '../../client/kv/results.ts';
import type { Namespace } from '../../facade/store.ts';
import { formatTime, note } from '../../pages/elements.ts';
import { firstKeys } from '../../recipes/queue/batches.ts';
import { chosenGroup } from '../../recipes/queue/records/debounce-keys.ts';
import { link } from '../html.ts';
import { jobUrl, queueKeys } from '../job-links.ts';
import type { QueueHealth } from '../queue-health.ts';
import { inline } from '../text.ts';
import { yieldIfDue } from '../time-slice.ts';
import { took } from './job.ts';
import { JOB_BYTES_MAX, JOBS_PER_PAGE, VALUE_BYTES_SHOWN, workerLabel } from './job-list.ts';

/** Limits on the work of one page. Tests lower these. */
export const COMPLETED_LIMITS: Record<'sortedKeys' | 'readOutcomes', number> = {
  sortedKeys: 10_000,
  readOutcomes: 1_000,
};
/** Outcomes are read in small batches, because a job's result can be as large as 1 MiB. */
const OUTCOMES_PER_READ = 10;

interface Completion {
  readonly kv: KeyValue;
  readonly outcome: JobOutcome;
}

export async function completedJobs(store: Namespace, { name }: QueueHealth): Promise<Content> {
  const keys = queueKeys(name);
  const { sortedKeys } = COMPLETED_LIMITS;
  const range = { prefix: keys.outcome('') };
  const total = await store.count(range);
  const found: Completion[] = [];
  // Generated ids sort by time, so the last keys are most likely the most recent outcomes.
  const success = [firstKeys(range, sortedKeys, { keysOnly: true, order: 'descend' })];
  const listed = keysRead((await store.commit({ success })).results[0]);
  const newest = listed.toSorted((a, b) => b.modRevision - a.modRevision).map(({ keyText }) => keyText);
  const isWhole = (await readCompleted(store, newest, found)) && total <= sortedKeys;
  const rows = found
    .slice(0, JOBS_PER_PAGE)
    .map(({ kv, outcome }) => completedRow(name, kv.keyText.slice(range.prefix.length), outcome));
  return html`<h2>Recently completed jobs, newest first</h2>
${!isWhole && note(html`This page examined only a part of the ${total} stored outcomes, so recent jobs may be missing.`)}
${rows.length === 0 ? html`<p class="empty">No completed jobs were found.</p>` : rows}
${note(html`At most ${JOBS_PER_PAGE} jobs are shown. Others can be found by id for keepResultsMs, by default one hour.`)}`;
}

/** Adds the first page of completed jobs among `candidates` to `found`. Resolves with false if a limit comes first. */
async function readCompleted(store: Namespace, candidates: readonly string[], found: Completion[]): Promise<boolean> {
  let bytes = 0;
  for (let at = 0; at < candidates.length && found.length < JOBS_PER_PAGE; at += OUTCOMES_PER_READ) {
    if (at >= COMPLETED_LIMITS.readOutcomes || bytes > JOB_BYTES_MAX) return false;
    await yieldIfDue(store);
    for (const kv of await store.getMany(candidates.slice(at, at + OUTCOMES_PER_READ))) {
      if (kv === null) continue;
      bytes += kv.value.length;
      const outcome = outcomeOrNull(kv);
      if (outcome?.state === 'completed') found.push({ kv, outcome });
    }
  }
  return true;
}

function outcomeOrNull(kv: KeyValue): JobOutcome | null {
  try {
    return outcomeFormat.read(kv);
  } catch {
    return null;
  }
}

function completedRow(name: string, id: string, outcome: JobOutcome): Html {
  const { finishedAtMs, attempts, worker, result, error } = outcome;
  const group = chosenGroup(outcome);
  const facts = [
    finishedAtMs !== undefined && html` ${formatTime(new Date(finishedAtMs))} ${took(outcome)}`,
    attempts > 1 && html` · ${attempts} attempts`,
    group !== undefined && html` · group ${inline(group)}`,
    worker !== undefined && html` · on ${workerLabel(worker)}`,
    error !== undefined && ' · its result is not stored',
  ];
  return html`<div class="job"><div><b>${link(jobUrl(name, id), inline(id))}</b> <span class="quiet">completed${facts}</span></div>
${result !== undefined && html`<p><span class="quiet">result</span> ${inline(JSON.stringify(result), VALUE_BYTES_SHOWN)}</p>`}</div>\n`;
}
