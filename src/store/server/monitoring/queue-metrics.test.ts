// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect, op, open } from '../../../exports/coterie.ts';
import { realEnvironment } from '../real-environment.ts';
import { enableSharding, LONG_TIMEOUT, type Served, serveMember } from '../served.fixture.ts';
import { QueueCollector } from './queue-collector.ts';
import { queueMetrics } from './queue-metrics.ts';
import { Sampler } from './sampler.ts';
import { scrapeUntil } from './scrape.fixture.ts';

/** Returns the queue series of a complete scrape. */
async function scrape({ address }: Pick<Served, 'address'>): Promise<Map<string, number>> {
  const values = await scrapeUntil(address, (each) => each.get('coterie_queue_metrics_complete') === 1);
  const series = [...values].filter(([name]) => name.startsWith('coterie_queue_'));
  return new Map(series.map(([name, value]) => [name.slice('coterie_queue_'.length), value]));
}

for (const partitions of [0, 3]) {
  test(`/metrics shows the queues of a store with ${partitions} partitions`, async () => {
    await using served = await serveMember();
    if (partitions > 0) await enableSharding([served], partitions);
    await using store = connect(served.address, LONG_TIMEOUT);
    const mail = store.queue('mail', { attempts: 1 });
    const good = await mail.addMany([1, 2, 3].map((value) => ({ value })));
    const completing = mail.work(async () => {}, { concurrency: 2 });
    await Promise.all(good.map((id) => mail.result(id)));
    await completing.close();
    await mail.add('bad');
    const begun = Promise.withResolvers<void>();
    const worker = mail.work(() => Promise.reject(begun.resolve()), { onError() {} });
    await begun.promise;
    await worker.close();
    await mail.add('later', { delayMs: 3_600_000 });
    await mail.pause();
    // The oldest job has the lowest priority, so its key comes last.
    const minutesAgo = (minutes: number): string => new Date(Date.now() - minutes * 60_000).toISOString();
    const positions = [
      `!9999995_${minutesAgo(1)}`,
      minutesAgo(2),
      `~0000001_${minutesAgo(3)}`,
      `~0000005_${minutesAgo(600)}`,
    ];
    await store.commit({
      success: positions.map((at, id) => op.put(`queue/mail/waiting/${at}/${id}`, '{"attempts":0}')),
    });
    for (const name of ['a"} 1\n\\', 'b\u001b', 'b\\u001b']) await store.queue(name).add(1);

    const values = await scrape(served);
    const depths = ['waiting', 'delayed', 'active', 'failed'].map((state) =>
      values.get(`jobs{queue="mail",state="${state}"}`),
    );
    assert.deepEqual(depths, [4, 1, 0, 1]);
    const totals = ['completed', 'failed'].map((kind) => values.get(`jobs_${kind}_total{queue="mail"}`));
    assert.deepEqual(totals, [3, 1]);
    assert.equal(values.get('paused{queue="mail"}'), 1);
    assert.equal(Math.round((values.get('oldest_waiting_seconds{queue="mail"}') ?? 0) / 3_600), 10);
    assert.equal(values.get('oldest_due_seconds{queue="mail"}'), 0, 'the queue is paused');
    assert.ok((values.get('last_failure_timestamp_seconds{queue="mail"}') ?? 0) > 1e9);
    assert.equal(values.get(String.raw`jobs{queue="a\"} 1\n\\",state="waiting"}`), 1);
    assert.equal(values.get(String.raw`jobs{queue="b\\u001b",state="waiting"}`), 2);

    await mail.resume();
    assert.equal(Math.round(((await scrape(served)).get('oldest_due_seconds{queue="mail"}') ?? 0) / 3_600), 10);
  });
}

test('/metrics shows the queues of the listed namespaces, and keeps equal names apart', async () => {
  let address = '';
  await using store = await open(':memory:', {
    console: { port: 0, onListening: (url) => (address = new URL(url).host) },
    monitoredNamespaces: ['t1/', 't1/', 't1/é"/', 'empty/'],
  });
  for (const [index, view] of [store, ...['t1/', 't1/é"/', 't10/'].map((each) => store.namespace(each))].entries())
    await view.queue('mail').addMany(Array.from({ length: index + 1 }, () => ({ value: 0 })));
  const done = store.namespace('t1/').queue('done');
  await using _worker = done.work(async () => {});
  await done.result(await done.add(0));

  const values = await scrape({ address });
  assert.deepEqual(
    [...values].filter(([name]) => name.endsWith('queue="mail",state="waiting"}')).sort(([, a], [, b]) => a - b),
    [
      ['jobs{queue="mail",state="waiting"}', 1],
      ['jobs{key_namespace="t1/",queue="mail",state="waiting"}', 2],
      ['jobs{key_namespace="t1/é\\"/",queue="mail",state="waiting"}', 3],
    ],
  );
  assert.equal(values.get('jobs_completed_total{key_namespace="t1/",queue="done"}'), 1);
  assert.equal(values.get('workers{key_namespace="t1/",queue="done"}'), 1);

  for (const monitoredNamespaces of ['t1/', ['t1'], [''], [1], Array(1_001).fill('t1/')])
    await assert.rejects(open(':memory:', { monitoredNamespaces } as never), /monitoredNamespaces (must|has|may)/);
});

test('an unreadable namespace does not hide the others, and with names hidden all queues are summed', async () => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  const namespaces = Array.from({ length: 20 }, (_, at) => `t${at}/`);
  await Promise.all(namespaces.map((prefix) => store.namespace(prefix).queue('mail').add(0)));
  const sampler = new Sampler(
    new QueueCollector(),
    {
      hasLeader: false,
      isSharded: false,
      catchUp: assert.fail,
      environment: { ...realEnvironment, setTimer: () => () => {} },
      async call(request) {
        const [range] = request.type === 'txn' ? request.success : [];
        if (range?.type === 'range' && /^(t0|queue)\//.test(Buffer.from(range.key).toString())) throw new Error('down');
        return served.member.call(request, LONG_TIMEOUT);
      },
    },
    namespaces,
  );
  const sample = await sampler.sample();
  assert.deepEqual([sample.queues.length, sample.isComplete], [19, false]);
  const anonymous = JSON.stringify(queueMetrics(sample, false));
  assert.doesNotMatch(anonymous, /t1\/|mail/);
  assert.match(anonymous, /\[\{"state":"waiting"\},19\]/);
});

test('a metrics collection costs the same for any number of jobs, and is bounded and cached for many queues', async () => {
  await using served = await serveMember();
  await using store = connect(served.address, LONG_TIMEOUT);
  let reads = 0;
  const sampler = new Sampler(new QueueCollector(), {
    hasLeader: false,
    isSharded: false,
    catchUp: assert.fail,
    environment: { ...realEnvironment, realNow: () => 0, setTimer: () => () => {} },
    call(request) {
      reads += 1;
      return served.member.call(request, LONG_TIMEOUT);
    },
  });
  const add = async (count: number, name: (index: number) => string): Promise<void> => {
    for (let first = 0; first < count; first += 25) {
      await store.commit({ success: Array.from({ length: 25 }, (_, at) => store.queue(name(first + at)).adds(1)) });
    }
  };
  await add(500, () => 'big');
  const [first, second] = await Promise.all([sampler.sample(), sampler.sample()]);
  assert.deepEqual([first.queues[0]?.counts.waiting, first.isComplete, reads], [500, true, 4]);
  assert.equal(second, first);

  await add(1_025, (index) => `q${index}`);
  const many = await sampler.sample();
  assert.deepEqual([many.queues.length, many.isComplete], [1_000, false]);
  assert.equal(await sampler.sample(), many);
});

test('a scrape does not wait for a read that hangs', async () => {
  const sampler = new Sampler(new QueueCollector(), {
    hasLeader: false,
    isSharded: false,
    catchUp: assert.fail,
    environment: { ...realEnvironment, setTimer: (_, callback) => realEnvironment.repeat(1, callback) },
    call: () => new Promise(() => {}),
  });
  const release = realEnvironment.keepProcess();
  assert.deepEqual(await sampler.sample().finally(release), { queues: [], totals: [], isComplete: false });
});
