/**
 * Fixture data that releases from 0.8 on write in addition to `contents-0.7.ts`: debounced jobs in every state, jobs
 * whose delay was changed, a traced job, and the cursors of a filtered page and of a watch's progress.
 */
import assert from 'node:assert/strict';
import { z } from 'zod';
import type { Namespace } from '../../src/exports/coterie.ts';
import { firstOf } from './contents.ts';
import { MONTH_MS } from './later-contents.ts';

const YEARS_MS = 50 * 365 * 86_400_000;
const REINDEX = { attempts: 1, keepResultsMs: MONTH_MS };
const OPENTELEMETRY = Symbol.for('opentelemetry.js.api.1');
const SPAN_CONTEXT = { traceId: '4bf92f3577b34da6a3ce929d0e0e4736', spanId: '00f067aa0ba902b7', traceFlags: 1 };
const isOdd = (value: number) => value % 2 === 1;

export async function writeContents08(view: Namespace): Promise<void> {
  await writeDebouncedJobs(view);

  const reminders = view.queue<string>('reminders');
  for (const [id, delayMs] of Object.entries({ postponed: YEARS_MS, promoted: 0 })) {
    await reminders.add(id, { id, delayMs: MONTH_MS });
    assert.equal(await reminders.changeDelay(id, delayMs), true);
  }
  await withTracer(() => reminders.add('traced', { id: 'traced' }));
  const stored = await Array.fromAsync(view.range({ prefix: 'queue/reminders/' }));
  assert(stored.some(({ valueText }) => valueText.includes(SPAN_CONTEXT.traceId)));

  const numbers = view.collection('numbers/', z.number());
  for (const number of [1, 2, 3, 4, 5]) await numbers.put(`${number}`, number);
  await view.put('filter-cursor', (await numbers.page({ filter: isOdd, limit: 2 })).cursor);

  const { revision } = await view.put('quiet/1', 'before');
  for await (const { type, cursor } of view.watch({ prefix: 'quiet/' }, { revision, progressIntervalMs: 10 })) {
    if (type !== 'progress') continue;
    await view.put('quiet/2', cursor);
    break;
  }
}

/**
 * Writes debounced jobs, each with a debounce key named after the state in which it is left. The worker requeues
 * `interrupted`.
 */
async function writeDebouncedJobs(view: Namespace): Promise<void> {
  const reindex = view.queue<string>('reindex', REINDEX);
  const add = (debounceKey: string, number: number, options = {}) =>
    reindex.add(`${debounceKey} ${number}`, { debounceKey, ...options });
  const started = Promise.withResolvers<void>();
  const handler = ({ value }) =>
    value === 'failed 1' ? Promise.reject(new Error('no index')) : new Promise(() => started.resolve());
  const worker = reindex.work(handler, { onError: () => {} });
  const failed = await add('failed', 1);
  await assert.rejects(reindex.result(failed), { code: 'jobFailed' });
  const interrupted = await add('interrupted', 1);
  await started.promise;
  const successor = await add('interrupted', 2);
  await worker.close({ timeoutMs: 0 });
  await add('waiting', 1);
  await add('delayed', 1, { delayMs: YEARS_MS });
  const [waiting, delayed] = [await add('waiting', 2), await add('delayed', 2)];
  await view.put('reindex-ids', JSON.stringify({ failed, interrupted, successor, waiting, delayed }));
}

/** Runs `work` with a fake tracer, because the real OpenTelemetry SDK cannot be unregistered. */
async function withTracer(work: () => Promise<unknown>): Promise<void> {
  const span = { spanContext: () => SPAN_CONTEXT, setAttribute() {}, setStatus() {}, end() {} };
  const tracer = { startActiveSpan: (_name, _options, inSpan) => inSpan(span) };
  const registered = globalThis[OPENTELEMETRY];
  globalThis[OPENTELEMETRY] = { trace: { getTracer: () => tracer } };
  await work().finally(() => {
    globalThis[OPENTELEMETRY] = registered;
  });
}

/** Verifies the data that `writeContents08` wrote, except for the watch cursor, and processes the jobs. */
export async function verifyContents08(view: Namespace): Promise<void> {
  await verifyDebouncedJobs(view);

  const reminders = view.queue<string>('reminders');
  await using _worker = reminders.work(({ value }) => value);
  for (const id of ['promoted', 'traced']) assert.equal(await reminders.result(id), id);
  assert.equal((await reminders.get('postponed'))?.state, 'delayed');
  assert.equal(await reminders.changeDelay('postponed', 0), true);
  assert.equal(await reminders.result('postponed'), 'postponed');

  const cursor = (await view.get('filter-cursor')).valueText;
  const { entries } = await view.collection('numbers/', z.number()).page({ filter: isOdd, cursor });
  assert.equal(entries.map(({ value }) => value).join(), '5');
}

async function verifyDebouncedJobs(view: Namespace): Promise<void> {
  const reindex = view.queue<string>('reindex', REINDEX);
  const ids = JSON.parse((await view.get('reindex-ids')).valueText);
  assert.partialDeepStrictEqual(await reindex.get(ids.failed), { state: 'failed', error: 'no index' });
  assert.partialDeepStrictEqual(await reindex.get(ids.delayed), { state: 'delayed', value: 'delayed 2' });
  for (const debounceKey of ['waiting', 'delayed'])
    assert.equal(await reindex.add(`${debounceKey} 3`, { debounceKey }), ids[debounceKey], 'the job takes the value');
  const replacement = await reindex.add('failed 2', { debounceKey: 'failed' });
  assert.equal(await reindex.changeDelay(ids.delayed, 0), true);

  const seen: string[] = [];
  await using _worker = reindex.work(({ value }) => void seen.push(value), { concurrency: 5 });
  for (const id of [ids.interrupted, ids.successor, ids.waiting, ids.delayed, replacement]) await reindex.result(id);
  assert.deepEqual(seen.toSorted(), ['delayed 3', 'failed 2', 'interrupted 1', 'interrupted 2', 'waiting 3']);
  assert(seen.indexOf('interrupted 1') < seen.indexOf('interrupted 2'));
  assert.deepEqual(await reindex.counts(), { waiting: 0, delayed: 0, active: 0, failed: 0 });
}

/** Checks that the cursor resumes after the first key. That needs the history, which a restore or a recovery discards. */
export async function verifyProgressCursor(view: Namespace): Promise<void> {
  const after = (await view.get('quiet/2')).valueText;
  const [{ keyText }] = await firstOf(view.watch({ prefix: 'quiet/' }, { initial: true, after }), 1);
  assert.equal(keyText, 'quiet/2');
}
