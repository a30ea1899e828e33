// Needs its own process: the OpenTelemetry SDK registers itself for the whole process.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, beforeEach, describe, test } from 'node:test';
import type { Tracer } from '@opentelemetry/api';
import type { InMemorySpanExporter } from '@opentelemetry/sdk-trace';
import { connect, open, type Store } from '../../src/exports/coterie.ts';
import { unpackRelease } from '../releases/archives.ts';
import { TestCluster } from '../support/servers/cluster.ts';
import { skipWithoutClients } from '../support/tools.ts';
import { eventually, PATIENCE_MS } from '../support/until.ts';

const QUIET = { ttlSeconds: 60, onError: () => {} };

describe('jobs under the OpenTelemetry SDK', { skip: skipWithoutClients() }, () => {
  let api: typeof import('@opentelemetry/api');
  let exporter: InMemorySpanExporter;
  let tracer: Tracer;
  let store: Store;
  let storedWithoutSdk: string;

  before(async () => {
    api = await import('@opentelemetry/api');
    const { startSdk } = await import('./opentelemetry-sdk.js');
    store = await open(':memory:');
    await store.queue('no-sdk').add(1);
    storedWithoutSdk = await storedText('no-sdk');
    const sdk = startSdk();
    exporter = sdk.exporter;
    tracer = sdk.provider.getTracer('shop');
  });
  beforeEach(() => exporter.reset());
  after(() => store.close());

  const request = (work) => tracer.startActiveSpan('request', (span) => work().finally(() => span.end()));
  const idOf = (span) => span.spanContext().spanId;
  const named = (name) => exporter.getFinishedSpans().filter((span) => span.name === name);
  const parentOf = (span) => exporter.getFinishedSpans().find((each) => idOf(each) === span.parentSpanContext?.spanId);
  const pathOf = (span) => (span.parentSpanContext ? `${pathOf(parentOf(span))} > ${span.name}` : span.name);
  const outcomeOf = ({ status, attributes }) => [api.SpanStatusCode[status.code], attributes['error.type']];

  async function finished(name, count) {
    await eventually(() => named(name).length >= count, `${count} spans named "${name}"`);
    return named(name);
  }

  async function storedText(queue) {
    const values = await Array.fromAsync(store.range({ prefix: `queue/${queue}/` }), (kv) => kv.valueText);
    return values.join('\n');
  }

  test("a handler's span is a linked child of the span that added the job, and the parent of the handler's calls", async () => {
    const mail = store.queue('mail');
    const id = await request(() => mail.add('secret'));
    await using _worker = mail.work((job) => store.get('secret').then(() => job.done()), QUIET);
    const [[added], [processed]] = [named('add mail'), await finished('process mail', 1)];
    const common = { 'messaging.system': 'coterie', 'messaging.destination.name': 'mail', 'messaging.message.id': id };
    assert.deepEqual([added.kind, processed.kind], [api.SpanKind.PRODUCER, api.SpanKind.CONSUMER]);
    assert.deepEqual(added.attributes, {
      ...common,
      'messaging.operation.name': 'add',
      'messaging.operation.type': 'send',
    });
    assert.deepEqual(processed.attributes, {
      ...common,
      'messaging.operation.name': 'process',
      'messaging.operation.type': 'process',
      'coterie.job.attempt': 1,
    });
    assert.deepEqual(
      processed.links.map(({ context }) => [context.traceId, context.spanId]),
      [[added.spanContext().traceId, idOf(added)]],
    );
    assert.deepEqual(exporter.getFinishedSpans().map(pathOf), [
      'request > add mail > coterie txn',
      'request > add mail',
      'request',
      'request > add mail > process mail > coterie get',
      'request > add mail > process mail > coterie txn',
      'request > add mail > process mail',
    ]);
  });

  for (const [how, add, path, count = 1] of [
    ['in bulk', (queue) => queue.addMany([{ value: 1 }, { value: 2 }]), 'request', 2],
    ['with a delay', (queue) => queue.add(1, { delayMs: 5 }), 'request'],
    ['with an id and a priority', (queue) => queue.add(1, { id: 'a', priority: 3 }), 'request'],
    [
      'to a group',
      (queue) => queue.addMany([0, 5].map((delayMs) => ({ value: 1, group: 'g', delayMs }))),
      'request',
      2,
    ],
    ['as an operation', (queue) => store.commit({ success: [queue.adds(1)] }), 'request'],
    ['in a transaction', (queue) => store.transact((tx) => queue.in(tx).add(1)), 'request > coterie transact'],
    [
      'in bulk in a transaction',
      (queue) => store.transact((tx) => queue.in(tx).addMany([{ value: 1 }, { value: 2 }])),
      'request > coterie transact',
      2,
    ],
  ]) {
    test(`jobs that are added ${how} continue the trace`, async () => {
      const name = how.replaceAll(' ', '-');
      await request(() => add(store.queue(name)));
      await using _worker = store.queue(name).work(() => {}, QUIET);
      assert.deepEqual(
        (await finished(`process ${name}`, count)).map(pathOf),
        Array(count).fill(`${path} > add ${name} > process ${name}`),
      );
    });
  }

  test("a cron run starts a trace, which continues through the job that it adds and that job's successor", async () => {
    const [first, second] = [store.queue('first'), store.queue('second')];
    await using _cron = await store.cron('yearly', '0 0 1 1 *', (run) => run.done(first.adds(1)));
    await request(() => store.triggerCron('yearly'));
    await finished('cron yearly', 1);
    await using _first = first.work((job) => job.transact((tx) => second.in(tx).add(2)), QUIET);
    await finished('process first', 1);
    await using _second = second.work(() => {}, QUIET);
    assert.deepEqual((await finished('process second', 1)).map(pathOf), [
      'cron yearly > add first > process first > coterie transact > add second > process second',
    ]);
  });

  test('concurrent jobs each stay in their own trace', async () => {
    const queue = store.queue('concurrent');
    await Promise.all([1, 2, 3].map(() => request(() => queue.add(null))));
    await using _worker = queue.work(() => store.get('key'), { ...QUIET, concurrency: 3 });
    const spans = await finished('process concurrent', 3);
    for (const span of spans)
      assert.equal(parentOf(span).attributes['messaging.message.id'], span.attributes['messaging.message.id']);
    assert.deepEqual(new Set(named('coterie get').map(parentOf)), new Set(spans));
  });

  test('each attempt gets a span, across retries, a postponement, dead-lettering and a manual retry', async () => {
    const queue = store.queue('flaky', { attempts: 2, backoffMs: 1, deadLetter: 'dead' });
    const id = await queue.add(null);
    const fail = () => Promise.reject(new TypeError('secret'));
    const steps = [(job) => job.retryAfter(1), fail, fail, () => {}];
    await using _worker = queue.work((job) => steps.shift()(job), QUIET);
    await using _dead = store.queue('dead').work(() => {}, QUIET);
    assert.deepEqual((await finished('process dead', 1)).map(pathOf), ['add flaky > process dead']);
    await queue.retry(id);
    const spans = await finished('process flaky', 4);
    assert.deepEqual(
      spans.map((span) => [pathOf(span), span.attributes['coterie.job.attempt'], ...outcomeOf(span)]),
      [
        ['add flaky > process flaky', 1, 'UNSET', undefined],
        ['add flaky > process flaky', 1, 'ERROR', 'TypeError'],
        ['add flaky > process flaky', 2, 'ERROR', 'TypeError'],
        ['add flaky > process flaky', 1, 'UNSET', undefined],
      ],
    );
    assert.doesNotMatch(JSON.stringify(spans.map((span) => [span.attributes, span.events, span.status])), /secret/);
  });

  test('the span of a handler that times out or is cancelled fails, whatever the handler does', async () => {
    const queue = store.queue('stopped', { attempts: 1 });
    await queue.addMany([{ value: 'hangs', timeoutMs: 1 }, { value: 'cancels' }]);
    await using _worker = queue.work(
      (job) =>
        job.value === 'hangs' ? new Promise(() => {}) : Promise.all([once(job.signal, 'abort'), queue.cancel(job.id)]),
      QUIET,
    );
    assert.deepEqual((await finished('process stopped', 2)).map(outcomeOf), [
      ['ERROR', 'jobTimedOut'],
      ['ERROR', 'jobCancelled'],
    ]);
  });

  test("a handler's span does not fail if the handler throws after completing its job or cron run", async () => {
    const handler = async (job) => {
      const completion = job.transact((tx) => tx.put('late', ''));
      if (job.value !== 'not awaited') await completion;
      throw new Error('late');
    };
    await store.queue('late').addMany([{ value: 'awaited' }, { value: 'not awaited' }]);
    await using _worker = store.queue('late').work(handler, QUIET);
    await using _cron = await store.cron('late', '0 0 1 1 *', handler, QUIET);
    await store.triggerCron('late');
    const spans = [...(await finished('process late', 2)), ...(await finished('cron late', 1))];
    assert.deepEqual(spans.map(outcomeOf), Array(3).fill(['UNSET', undefined]));
  });

  test('a call that rejects the job to be added has a failed span', async () => {
    const queue = store.queue('refused');
    await assert.rejects(queue.add(1, { id: '' }), { code: 'invalidArgument' });
    assert.throws(() => queue.adds(1, { id: '' }), { code: 'invalidArgument' });
    assert.deepEqual((await finished('add refused', 2)).map(outcomeOf), Array(2).fill(['ERROR', 'invalidArgument']));
  });

  test('a job stores its traceparent, and neither trace state nor baggage', async () => {
    const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
    const headers = { traceparent, tracestate: 'vendor=secret', baggage: 'user=secret' };
    await api.context.with(api.propagation.extract(api.ROOT_CONTEXT, headers), () => store.queue('stored').add(1));
    const field = `,"traceparent":"00-${'a'.repeat(32)}-${idOf(named('add stored')[0])}-01"`;
    const stored = await storedText('stored');
    assert(stored.includes(field), stored);
    const withoutTime = (text) => text.replace(/"added":\d+/, '');
    assert.equal(withoutTime(stored.replace(field, '')), withoutTime(storedWithoutSdk));
  });

  test('a job without a valid traceparent starts a trace', async () => {
    const queue = store.queue('no-sdk');
    const suppressed = api.ROOT_CONTEXT.setValue(
      api.createContextKey('OpenTelemetry SDK Context Key SUPPRESS_TRACING'),
      true,
    );
    await api.context.with(suppressed, () => queue.add(2));
    assert.doesNotMatch(await storedText('no-sdk'), /traceparent/);
    await queue.add(3);
    for await (const kv of store.range({ prefix: 'queue/no-sdk/' }))
      await store.put(kv.key, kv.valueText.replace('"traceparent":"00-', '"traceparent":"junk'));
    await using _worker = queue.work(() => {}, QUIET);
    const spans = await finished('process no-sdk', 3);
    assert.deepEqual(
      spans.map((span) => [pathOf(span), span.links]),
      Array(3).fill(['process no-sdk', []]),
    );
  });

  test('a job of a trace that is not sampled records no span', async () => {
    const queue = store.queue('unsampled');
    const headers = { traceparent: `00-${'a'.repeat(32)}-${'b'.repeat(16)}-00` };
    const id = await api.context.with(api.propagation.extract(api.ROOT_CONTEXT, headers), () => queue.add(1));
    await using _worker = queue.work(() => api.trace.getActiveSpan().spanContext().traceId, QUIET);
    assert.equal(await queue.result(id), 'a'.repeat(32));
    assert.deepEqual(named('process unsampled'), []);
  });

  test('a worker of 0.10 runs and retries traced jobs', async (t) => {
    const release = await unpackRelease('822f9756');
    const cluster = await TestCluster.start(1);
    t.after(() => cluster.close());
    await using ours = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
    await using theirs = release.connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
    await ours.queue('mail').addMany([{ value: 'plain' }, { value: 'delayed', id: 'named', delayMs: 5 }]);
    const stored = await Array.fromAsync(ours.range({ prefix: 'queue/mail/' }));
    assert.equal(stored.filter((kv) => kv.valueText.includes('traceparent')).length, 2);
    const completed = [];
    await using _worker = theirs.queue('mail', { backoffMs: 1 }).work(async (job) => {
      assert.equal(job.attempt, 2);
      await job.done();
      completed.push(job.value);
    }, QUIET);
    await eventually(() => completed.length === 2, 'both jobs to complete');
    assert.deepEqual(completed.sort(), ['delayed', 'plain']);
    assert.deepEqual(await ours.queue('mail').counts(), { waiting: 0, delayed: 0, active: 0, failed: 0 });
  });
});
