/** Finds the problems of queues and crons for the first page, within a bounded time and number of reads. */
import { type Content, html } from '../../kernel/html/template.ts';
import { errorMessage } from '../../kernel/realms.ts';
import type { MemberStatus } from '../api/member-status.ts';
import { nameIn } from '../api/queue-keys.ts';
import { RefusedError } from '../client/kv/errors.ts';
import { formatTime, note } from '../pages/elements.ts';
import { type DataProblems, notChecked } from '../pages/problems.ts';
import { type CronStatus, OVERRUN_DUE_TIMES, readCronStatus } from '../recipes/cron/cron-admin.ts';
import { mayRead, orRefusal, type Viewer } from './context.ts';
import { link, table, url } from './html.ts';
import { findSubprefixes, prefixSpan } from './key-scan.ts';
import { namespaceUrl, viewerInside } from './namespace-paths.ts';
import { type QueueHealth, queueProblems, readQueueHealth } from './queue-health.ts';
import { QUEUE_HEADINGS, queueCells } from './queue-table.ts';
import { escapeBytes, inline } from './text.ts';
import { yieldIfDue } from './time-slice.ts';

/** Timeout of the checks. Without a quorum, reads would otherwise block the page for much longer. */
const CHECK_MS_MAX = 3_000;
const NAMES_MAX = 200;
const NAMES_PER_BATCH = 5;
const PROBLEMS_SHOWN = 20;
const QUEUES_SHOWN = 10;
const ERROR_BYTES_SHOWN = 200;
/** How long a missed cron run is reported as a problem, even if later runs succeed. */
const MISSED_SHOWN_MS = 24 * 60 * 60 * 1_000;
/** How late a live instance may start a cron run before the run counts as missed. */
const LATE_MS_MAX = 60_000;

/** The keys to check for problems: the viewer's own, or those of a monitored namespace. */
interface Scope {
  readonly viewer: Viewer;
  /** The prefix of the URLs of this scope's pages. */
  readonly baseUrl: string;
  /** Text that follows the name of a queue or cron, to show its namespace. */
  readonly suffix: Content;
}

interface CheckedQueue {
  readonly scope: Scope;
  readonly health: QueueHealth;
}

/**
 * Finds the problems of queues and crons.
 * @param namespaces  prefixes that are checked too, within the same limits
 */
export async function findProblems(
  viewer: Viewer,
  { leader }: MemberStatus,
  namespaces: readonly string[] = [],
): Promise<DataProblems> {
  if (leader === null) return notChecked(viewer.isStandalone ? 'the store is not serving' : 'there is no leader');
  const checked: CheckedQueue[] = [];
  const [queues, crons] = await Promise.all([
    checkAll(viewer, namespaces, 'queue', (scope, name) => checkQueue(scope, name, checked)),
    checkAll(viewer, namespaces, 'cron', checkCron),
  ]);
  return {
    found: [...queues.found, ...crons.found],
    unchecked: [...queues.unchecked, ...crons.unchecked],
    queues: queueTable(checked, queues.unchecked.length === 0),
  };
}

/**
 * Renders a table of some queues, preferring those with problems, and then those with jobs. Rows are sorted by name, so
 * that they do not jump between refreshes.
 */
function queueTable(checked: readonly CheckedQueue[], isComplete: boolean): Content {
  const rank = ({ health }: CheckedQueue): number => {
    if (queueProblems(health).length > 0) return 0;
    return Object.values(health.counts).some((count) => count > 0) ? 1 : 2;
  };
  const byName = (a: CheckedQueue, b: CheckedQueue): number =>
    a.scope.baseUrl.localeCompare(b.scope.baseUrl, 'en') || a.health.name.localeCompare(b.health.name, 'en');
  const shown = checked.toSorted((a, b) => rank(a) - rank(b) || byName(a, b)).slice(0, QUEUES_SHOWN);
  const rows = shown.sort(byName).map(({ health, scope }) => queueCells(health, scope.baseUrl, scope.suffix));
  const hidden = checked.length - shown.length;
  return [
    table(QUEUE_HEADINGS, rows, isComplete ? 'No queues.' : 'No queue was checked.'),
    hidden > 0 && note(html`More queues: ${hidden}. ${link('queues', 'Show the queues')}`),
  ];
}

function* scopesOf(viewer: Viewer, namespaces: readonly string[]): Generator<Scope> {
  yield { viewer, baseUrl: '', suffix: null };
  for (const namespace of namespaces) {
    const prefix = Buffer.from(namespace);
    yield { viewer: viewerInside(viewer, prefix), baseUrl: namespaceUrl(prefix), suffix: html` in ${inline(prefix)}` };
  }
}

async function checkAll(
  viewer: Viewer,
  namespaces: readonly string[],
  kind: 'queue' | 'cron',
  check: (scope: Scope, name: string) => Promise<Content[]>,
): Promise<Omit<DataProblems, 'queues'>> {
  const { store } = viewer;
  const found: Content[] = [];
  const reasons = new Set<string>();
  const denied = 'your roles do not allow reading all of them';
  let isOver = false;
  let namesLeft = NAMES_MAX;
  const scanScope = async (scope: Scope): Promise<void> => {
    if (!mayRead(scope.viewer, prefixSpan(`${kind}/`))) reasons.add(denied);
    const { prefixes, next } = await findSubprefixes(scope.viewer, `${kind}/`, namesLeft);
    namesLeft -= prefixes.length;
    const names = prefixes.flatMap((prefix) => nameIn(kind, prefix) ?? []);
    if (next !== null) reasons.add(`this page checks at most ${NAMES_MAX}`);
    for (let at = 0; at < names.length && !isOver; at += NAMES_PER_BATCH) {
      await yieldIfDue(store);
      const batch = names
        .slice(at, at + NAMES_PER_BATCH)
        .map((name) => orRefusal('permissionDenied', check(scope, name)));
      for (const result of await Promise.all(batch)) {
        if (result === 'permissionDenied') reasons.add(denied);
        else found.push(...result);
      }
    }
  };
  const scan = async (): Promise<void> => {
    for (const scope of scopesOf(viewer, namespaces)) {
      if (isOver) return;
      await scanScope(scope);
      await yieldIfDue(store);
    }
  };
  const outcome = Promise.withResolvers<string | null>();
  const cancel = store.clock.after(CHECK_MS_MAX, () => outcome.resolve('the store did not answer in time'));
  scan().then(
    () => outcome.resolve(null),
    (error: unknown) => {
      const isDenied = error instanceof RefusedError && error.code === 'permissionDenied';
      outcome.resolve(isDenied ? denied : errorMessage(error).slice(0, ERROR_BYTES_SHOWN));
    },
  );
  const failure = await outcome.promise;
  isOver = true;
  cancel();
  if (failure !== null) reasons.add(failure);
  const all = link(`${kind}s`, `Show the ${kind}s`);
  const hidden = found.length - PROBLEMS_SHOWN;
  return {
    found: [
      ...found.slice(0, PROBLEMS_SHOWN),
      ...(hidden > 0 ? [html`More problems of ${kind}s: ${hidden}. ${all}`] : []),
    ],
    unchecked: reasons.size === 0 ? [] : [html`Some ${kind}s were not checked: ${[...reasons].join(', and ')}. ${all}`],
  };
}

/** Adds the queue to `checked`, and returns its problems. */
async function checkQueue(scope: Scope, name: string, checked: CheckedQueue[]): Promise<Content[]> {
  const { viewer, baseUrl, suffix } = scope;
  const health = await readQueueHealth(viewer.store, name);
  if (health === null) return [];
  checked.push({ scope, health });
  return queueProblems(health).map(({ text, href }) =>
    link(baseUrl + href, html`Queue ${inline(name)}${suffix} ${text}`),
  );
}

async function checkCron({ viewer: { store }, baseUrl, suffix }: Scope, name: string): Promise<Content[]> {
  const status = await readCronStatus(store, name, {});
  if (status === null) return [];
  const { lastRun, nextRun, skipped = [], instances, overrunningSince } = status;
  const nowMs = store.clock.date().getTime();
  const problem = (text: string, detail: Content): Content =>
    html`${link(baseUrl + url('crons', { prefix: escapeBytes(Buffer.from(name)) }), html`Cron ${inline(name)}${suffix} ${text}`)} <span class="quiet">${detail}</span>`;
  const problems: Content[] = [];
  if (overrunningSince !== undefined) {
    const text = `may be hung: its run has outlasted at least ${OVERRUN_DUE_TIMES} due times`;
    problems.push(problem(text, `running since ${formatTime(overrunningSince)}`));
  }
  if (lastRun?.outcome === 'failed') {
    const error = inline(lastRun.error ?? '', ERROR_BYTES_SHOWN);
    const retry = status.retryAt !== undefined && ` · retry at ${formatTime(status.retryAt)}`;
    problems.push(problem('failed', [formatTime(lastRun.at), ' · ', error, retry]));
  }
  const missedAt = lastRun?.outcome === 'skipped' ? lastRun.at : skipped.find(({ reason }) => reason === 'missed')?.to;
  // A manual trigger can specify any scheduled time, so use the time at which it finished.
  const ranAt = lastRun?.isTriggered ? lastRun.finishedAt : lastRun?.at;
  const hasRunSince = missedAt !== undefined && ranAt !== undefined && ranAt > missedAt;
  if (nextRun !== null && isOverdue(status, nowMs))
    problems.push(
      problem(`missed its run${instances === 0 ? ', and no process runs it' : ''}`, `due ${formatTime(nextRun)}`),
    );
  else if (missedAt !== undefined && (!hasRunSince || nowMs - missedAt.getTime() < MISSED_SHOWN_MS))
    problems.push(problem('missed a run', `due ${formatTime(missedAt)}`));
  return problems;
}

export function isOverdue({ nextRun, instances, isRunning }: CronStatus, nowMs: number): boolean {
  return nextRun !== null && !isRunning && nowMs - nextRun.getTime() > (instances === 0 ? 0 : LATE_MS_MAX);
}
