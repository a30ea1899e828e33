// Slow: the quick run omits this file.
/** The cases of job control that depend on time or on lost messages. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forever } from '../../../../../test/support/values.ts';
import { NonRetryableError, open, UnknownOutcomeError } from '../../../../exports/coterie.ts';
import { calmCluster } from '../../../client/calm.fixture.ts';
import { collectWarnings } from '../../../client/kv/warnings.fixture.ts';

const QUIET = { onError: () => {} };

test('a job returned by a closing worker keeps its queue position and its attempts', () =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q', { attempts: 1 });
    const [id] = await queue.addMany([{ value: 1 }, { value: 2 }]);
    const worker = queue.work(forever);
    while ((await queue.get(id)).state !== 'active') await store.clock.wait(100);
    const fromMs = store.clock.now();
    await worker.close({ timeoutMs: 2_000 });
    assert.equal(Math.floor((store.clock.now() - fromMs) / 1_000), 2);
    const waiting = (await Array.fromAsync(queue.list('waiting'))).map(({ value, attempts }) => [value, attempts]);
    assert.deepEqual(waiting, [
      [1, 0],
      [2, 0],
    ]);
  }));

test('close() meets its deadline if the store is unresponsive, and the next worker sees a stalled job', (t) =>
  calmCluster(async ({ store, connect }) => {
    const cutOff = connect('worker');
    const queue = store.queue('q');
    const id = await queue.add(1);
    const worker = cutOff.queue('q').work(forever, { ttlSeconds: 2 });
    while ((await queue.get(id)).state !== 'active') await store.clock.wait(100);
    await store.clock.wait(100);
    t.mock.method(cutOff, 'commit', forever);
    const fromMs = store.clock.now();
    await worker.close({ timeoutMs: 500 });
    assert.ok(store.clock.now() - fromMs < 1_600);
    const stalled = [];
    await using _next = queue.work(async ({ attempt }) => attempt).on('stalled', (job) => stalled.push(job.id));
    assert.equal(await queue.result(id), 2);
    assert.deepEqual(stalled, [id]);
  }));

test('close() with a deadline interrupts a cron run, which another instance then restarts', () =>
  calmCluster(async ({ store }) => {
    const [first, second] = [Promise.withResolvers(), Promise.withResolvers()];
    const closing = await store.cron('c', '* * * * * *', (run) => new Promise(() => first.resolve(run)));
    const run = await first.promise;
    await closing.close({ timeoutMs: 0 });
    assert.equal(run.signal.aborted, true);
    await using _next = await store.cron('c', '* * * * * *', async (again) => second.resolve(again));
    assert.partialDeepStrictEqual(await second.promise, { at: run.at, attempt: 1 });
  }));

test('a retry keeps its priority, and overtakes the jobs that the worker has already read', () =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q', { backoffMs: 50 });
    const ids = await queue.addMany([{ value: 'high', priority: 1 }, ...['a', 'b', 'c'].map((value) => ({ value }))]);
    const seen = [];
    await using _worker = queue.work(async ({ value, attempt }) => {
      seen.push(value);
      if (value === 'high' && attempt === 1) throw new Error('once');
      if (value === 'a') await queue.add('delayed', { priority: 1, delayMs: 20 });
      await store.clock.wait(100);
    }, QUIET);
    await queue.result(ids[3]);
    assert.deepEqual(
      [seen.slice(0, 2), seen.slice(2, 4).sort(), seen.slice(4)],
      [
        ['high', 'a'],
        ['delayed', 'high'],
        ['b', 'c'],
      ],
    );
  }));

test('a high-priority job runs first even behind more than a page of due delayed jobs', () =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q');
    await queue.addMany(
      Array.from({ length: 140 }, (_, value) => ({ value, delayMs: 1, priority: Number(value === 139) })),
    );
    await store.clock.wait(100);
    const { promise, resolve } = Promise.withResolvers();
    await using _worker = queue.work(async ({ value }) => resolve(value));
    assert.equal(await promise, 139);
  }));

test('a job still runs if all delayed jobs that the worker had read are cancelled', () =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q');
    const ids = await queue.addMany(Array.from({ length: 129 }, (_, value) => ({ value, delayMs: 5_000 })));
    await using _worker = queue.work(async ({ value }) => value);
    await store.clock.wait(500);
    await Promise.all(ids.slice(0, 128).map((id) => queue.cancel(id)));
    assert.equal(await queue.result(ids[128]), 128);
  }));

test('results expire, and leave no keys', () =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q', { keepResultsMs: 2_000 });
    const ids = await queue.addMany([{ value: 1 }, { value: 2, id: 'named' }]);
    await using _worker = store.queue('q').work(async ({ value }) => value);
    assert.deepEqual(await Promise.all(ids.map((id) => queue.result(id))), [1, 2]);
    await store.clock.wait(6_000);
    for (const id of ids) await assert.rejects(queue.result(id), { code: 'jobNotFound' });
    assert.equal(await store.count({ prefix: 'queue/q/completed/' }), 0);
  }));

test('done() does not mistake a cancellation for a lost response to its own commit', async (t) => {
  await using store = await open(':memory:');
  const queue = store.queue('q');
  const id = await queue.add(1);
  t.mock.method(store, 'watch', () => ({ [Symbol.asyncIterator]: () => ({ next: forever }) }));
  const { promise, resolve } = Promise.withResolvers();
  await using _worker = queue.work(async (job) => {
    await queue.cancel(id);
    t.mock.method(store, 'commit', () => Promise.reject(new UnknownOutcomeError('lost')), { times: 1 });
    resolve(job.done());
  });
  await assert.rejects(promise, { code: 'jobCancelled' });
});

test('result() survives a watch that has fallen behind compaction', async (t) => {
  await using store = await open(':memory:');
  const queue = store.queue('q', { keepResultsMs: 60_000 });
  const id = await queue.add(1);
  const watch = store.watch.bind(store);
  async function* late(keys, options) {
    const worker = queue.work(async () => 'done');
    await new Promise((resolve) => worker.on('completed', resolve));
    await worker.close();
    await store.compact((await store.put('x', '')).revision);
    yield* watch(keys, options);
  }
  t.mock.method(store, 'watch', late, { times: 1 });
  assert.equal(await queue.result(id), 'done');
});

test('a call by job id reads no other waiting, delayed or failed job', (t) =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q', { attempts: 2, backoffMs: 1e6 });
    const handler = async (job) => {
      if (job.value === 'released') return queue.pause().then(() => job.release());
      throw job.value === 'failed' ? new NonRetryableError('no') : new Error('no');
    };
    const moved = await queue.addMany(['failed', 'retried', 'released'].map((value) => ({ value })));
    const worker = queue.work(handler, QUIET);
    await store.clock.wait(1_000);
    await worker.close();
    const kinds = [{}, { id: 'x' }, { priority: -3 }, { delayMs: 1e9 }, { group: 'g' }];
    const ids = [...moved, ...(await queue.addMany(kinds.map((each) => ({ value: 1, ...each }))))];
    const range = t.mock.method(store, 'range');
    await assert.rejects(queue.result(moved[0]), { code: 'jobFailed' });
    assert.equal(await queue.retry(moved[0]), 1);
    for (const id of ids) assert.equal(await queue.cancel(id), true);
    assert.equal(range.mock.callCount(), 0);
  }));

test('a handler that blocks past its timeout fails, and a throwing listener causes a warning', async (t) => {
  const warnings = collectWarnings(t);
  await using store = await open(':memory:');
  const queue = store.queue('q', { attempts: 1, timeoutMs: 1 });
  const worker = queue.work(async () => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 10), QUIET);
  worker.on('failed', () => assert.fail('listener'));
  for (const value of [1, 2]) await assert.rejects(queue.result(await queue.add(value)), /timed out after 1 ms/);
  await worker.close();
  assert.match(warnings[0].message, /a 'failed' listener of queue "q" threw: listener/);
});

test('invalid options and ids are refused', async () => {
  await using store = await open(':memory:');
  const queue = store.queue('q');
  await using worker = queue.work(async () => {});
  for (const call of [
    () => store.queue('q', { timeoutMs: 0 }),
    () => store.queue('q', { keepResultsMs: Number.POSITIVE_INFINITY }),
    () => store.queue('q', { rateLimit: { limit: 1 } }),
    () => store.queue('q', { keepResultsMs: 0 }).result('id'),
    () => queue.add(1, { priority: 0.5 }),
    () => queue.addMany([1]),
    () => queue.get({}),
    () => worker.on('error', () => {}),
    () => worker.close({ timeoutMs: -1 }),
  ])
    await assert.rejects(async () => call(), { code: 'invalidArgument' }, String(call));
});

test('a producer with default options gets the result, even if the worker has keepResultsMs: 0', () =>
  calmCluster(async ({ store }) => {
    await using _ = store.queue('q', { keepResultsMs: 0 }).work(async () => 5);
    const queue = store.queue('q');
    assert.equal(await queue.result(await queue.add(1)), 5);
  }));

test("result() rejects with jobNotFound if the job's keys are deleted by hand", () =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q');
    const waiting = assert.rejects(queue.result(await queue.add(1)), { code: 'jobNotFound' });
    await store.clock.wait(1_000);
    await store.delete({ prefix: 'queue/q/' });
    await waiting;
  }));

test("a collection's update accepts ttlMs, and the entry then expires", () =>
  calmCluster(async ({ store }) => {
    const counts = store.collection('c/', {
      '~standard': { version: 1, vendor: '', validate: (value) => ({ value }) },
    });
    await counts.update('a', () => 1, { ttlMs: 1_000 });
    assert.equal((await counts.get('a')).value, 1);
    await store.clock.wait(10_000);
    assert.equal(await counts.get('a'), null);
  }));

test('pause and resume reject an undefined or misplaced group argument, and change nothing', async () => {
  await using store = await open(':memory:');
  const queue = store.queue('q');
  const groups = ['ada', { group: '' }, { group: undefined }, { groups: ['ada'] }, true];
  for (const group of groups) await assert.rejects(queue.pause(group), { code: 'invalidArgument' });
  assert.equal(await queue.isPaused(), false);
  await queue.pause();
  for (const group of groups) await assert.rejects(queue.resume(group), { code: 'invalidArgument' });
  assert.equal(await queue.isPaused(), true);
});

test("list's limit applies across all key ranges, and causes no warning", async (t) => {
  const warnings = collectWarnings(t);
  await using store = await open(':memory:');
  const queue = store.queue('q');
  for (const options of [{}, { priority: 5 }, { priority: -5 }, { group: 'g' }])
    await queue.addMany([1, 2, 3].map((value) => ({ value, ...options })));
  const ids = (options) => Array.fromAsync(queue.list('waiting', options), ({ id }) => id);
  const all = await ids();
  assert.equal(all.length, 12);
  for (let limit = 1; limit <= 13; limit += 1) assert.deepEqual(await ids({ limit }), all.slice(0, limit));
  assert.deepEqual(await ids({ limit: undefined }), all);
  for (const limit of [0, -1, 1.5, '2']) await assert.rejects(ids({ limit }), { code: 'invalidArgument' });
  const listing = queue.list('waiting', { limit: 2 });
  for (const _ of [1, 2]) assert.equal((await Array.fromAsync(listing)).length, 2);
  assert.deepEqual(warnings, []);
});

test("list honours an abort signal inherited through its options' prototype", async () => {
  await using store = await open(':memory:');
  const controller = new AbortController();
  controller.abort();
  await assert.rejects(Array.fromAsync(store.queue('q').list('waiting', controller)), { name: 'AbortError' });
});

test('a job that finishes during list() does not count towards the limit', async () => {
  await using store = await open(':memory:');
  const queue = store.queue('q');
  const ids = await queue.addMany([0, 1, 2, 3].map((value) => ({ value })));
  const listed = [];
  for await (const { value } of queue.list('waiting', { limit: 2 })) {
    listed.push(value);
    await queue.cancel(ids[1]);
  }
  assert.deepEqual(listed, [0, 2]);
});
