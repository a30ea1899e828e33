import assert from 'node:assert/strict';
import { once } from 'node:events';
import { it } from 'node:test';
import { type Job, NonRetryableError, op, type Store } from '../../../../exports/coterie.ts';
import { stableFieldsOf } from './job-status.fixture.ts';

const QUIET = { onError: () => {} };

/** The part of the queue suite for looking up, cancelling, ordering and awaiting jobs. */
export function jobControlCases(current: () => Store): void {
  it('get and cancel find a job in each state, and a cancelled job frees its id', async () => {
    const queue = current().queue<string>('control');
    const plain = await queue.add('plain');
    await queue.add('later', { id: 'a/b', delayMs: 3_600_000, priority: -2 });
    await queue.add('urgent', { id: 'b', priority: 7 });
    assert.deepEqual(stableFieldsOf(await queue.get(plain)), {
      id: plain,
      state: 'waiting',
      value: 'plain',
      attempts: 0,
      error: null,
    });
    assert.partialDeepStrictEqual(await queue.get('a/b'), { state: 'delayed', value: 'later', priority: -2 });
    assert.equal(await queue.get('a'), null);
    assert.equal(await queue.cancel('a'), false);
    for (const id of [plain, 'a/b', 'b']) assert.equal(await queue.cancel(id), true);
    assert.equal(await queue.cancel('b'), false);
    assert.equal((await queue.get(plain))?.state, 'cancelled');
    await assert.rejects(queue.result('b'), { code: 'jobCancelled' });
    assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 0, failed: 0 });
    await queue.add('again', { id: 'b' });
    await using _worker = queue.work(async () => {});
    assert.equal(await queue.result('b'), undefined);
  });

  it('drain cancels the waiting and delayed jobs, and frees their ids and groups', async () => {
    const store = current();
    const queue = store.queue<string>('drained', { attempts: 1, deadLetter: 'drained-dead' });
    const [started, finish] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    await queue.add('fails', { id: 'failed' });
    await queue.add('old', { id: 'admitted', group: 'a/b', delayMs: 3_600_000 });
    await queue.add('runs', { id: 'active', group: 'busy' });
    await using _worker = queue.work(async ({ value }) => {
      if (value === 'fails') throw new Error('no');
      started.resolve();
      return finish.promise.then(() => value);
    }, QUIET);
    using _finish = { [Symbol.dispose]: finish.resolve };
    await started.promise;
    const kinds = [{ group: 'a/b' }, { group: 'busy' }, { delayMs: 3_600_000 }, { priority: -1 }, { priority: 1 }];
    for (const each of [queue, store.queue('drained')])
      await each.addMany(kinds.map((kind) => ({ value: 'old', ...kind })));
    await queue.addMany(Array.from({ length: 110 }, (_, at) => ({ value: 'old', group: `g${at}` })));
    for (const given of [false, 'waiting', { delayed: false }, { group: undefined }])
      await assert.rejects(queue.drain(given as never), { code: 'invalidArgument', message: /drain\(\)/ });
    const waiter = assert.rejects(queue.result('admitted'), { code: 'jobCancelled' });
    assert.equal(await queue.drain(), 121);
    await waiter;
    assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 1, failed: 1 });
    assert.equal(await store.count({ prefix: 'queue/drained/x/groups/' }), 0);
    finish.resolve();
    assert.equal(await queue.result(await queue.add('new', { id: 'admitted', group: 'a/b' })), 'new');
    assert.equal(await queue.result('active'), 'runs');
  });

  it('a large drain stores a bounded number of outcomes, and still rejects every pending result()', async () => {
    const queue = current().queue('long-drain');
    const ids = await queue.addMany(Array.from({ length: 1_150 }, (_, value) => ({ value })));
    const waiter = assert.rejects(queue.result(String(ids.at(-1))), { code: 'jobCancelled' });
    assert.equal(await queue.drain(), ids.length);
    await waiter;
    assert.ok((await current().count({ prefix: 'queue/long-drain/' })) < 1_100);
  });

  it('cancelling a running job aborts its signal, and its done() writes nothing', async () => {
    const store = current();
    const queue = store.queue<string>('cancel-running');
    const [started, ended] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    await using _worker = queue.work(async (job) => {
      started.resolve();
      await once(job.signal, 'abort');
      ended.resolve(job.done(op.put('cancelled-write', '')));
    });
    const id = await queue.add('x');
    await started.promise;
    const rejections = [ended.promise, queue.result(id)].map((each) => assert.rejects(each, { code: 'jobCancelled' }));
    assert.equal((await queue.get(id))?.state, 'active');
    assert.equal(await queue.cancel(id), true);
    await Promise.all(rejections);
    assert.equal(await store.get('cancelled-write'), null);
  });

  it('addMany adds more jobs than fit in a transaction, in order, or none if one is invalid', async () => {
    const queue = current().queue<unknown>('many');
    await assert.rejects(queue.addMany([{ value: 1 }, { value: new Map() }]), /jobs\[1\]/);
    const numbers = Array.from({ length: 130 }, (_, value) => ({ value }));
    const ids = await queue.addMany([...numbers, { value: 'first', id: 'same' }, { value: 'second', id: 'same' }]);
    assert.deepEqual(ids.slice(-2), ['same', 'same']);
    assert.equal((await queue.counts()).waiting, 131);
    assert.equal((await queue.get(ids[129] ?? ''))?.value, 129);
    assert.equal((await queue.get('same'))?.value, 'first');
  });

  it('a busy worker takes a high-priority job next, and no job after the queue is paused', async () => {
    const queue = current().queue<string>('priorities');
    const [, , , low = ''] = await queue.addMany([
      { value: 'a' },
      { value: 'b' },
      { value: 'c' },
      { value: 'low', priority: -1 },
      { value: 'high', priority: 2 },
    ]);
    const seen: string[] = [];
    const paused = Promise.withResolvers<void>();
    await using worker = queue.work(async ({ value }) => {
      seen.push(value);
      if (value === 'a') await queue.add('urgent', { priority: 1 });
      if (value === 'b') await queue.pause();
    });
    worker.on('completed', ({ value }) => value === 'b' && paused.resolve());
    await paused.promise;
    assert.equal(await queue.isPaused(), true);
    assert.deepEqual(await queue.counts(), { waiting: 2, delayed: 0, active: 0, failed: 0 });
    await queue.resume();
    await queue.result(low);
    assert.deepEqual(seen, ['high', 'a', 'urgent', 'b', 'c', 'low']);
  });

  it('a producer gets progress and the result, also after the job has completed', async () => {
    const store = current();
    const queue = store.queue<number, { double: number }>('results');
    const [first = '', second = ''] = await queue.addMany([{ value: 1 }, { value: 2 }]);
    const reported = Promise.withResolvers<unknown>();
    await using _worker = queue.work(async (job) => {
      if (job.value === 2) return job.doneWith({ double: 4 }, op.put('with-result', '')).then(() => undefined);
      await job.progress({ percent: 50 });
      await reported.promise;
      return { double: 2 };
    });
    assert.deepEqual(await queue.result(first, { onProgress: reported.resolve }), { double: 2 });
    assert.deepEqual(await reported.promise, { percent: 50 });
    assert.deepEqual(await queue.result(second), { double: 4 });
    assert.notEqual(await store.get('with-result'), null);
    assert.deepEqual(await store.queue('results').result(first), { double: 2 });
    assert.partialDeepStrictEqual(await queue.get(first), { state: 'completed', progress: { percent: 50 } });
    await assert.rejects(store.queue('other').result(first), { code: 'jobNotFound' });
  });

  it('a job completes whatever its handler returns', async () => {
    const queue = current().queue<number>('odd-results');
    const returned = [undefined, new Map(), new Response('')];
    const [nothing = '', ...odd] = await queue.addMany(returned.map((_, value) => ({ value })));
    await using _worker = queue.work(async ({ value }) => returned[value]);
    for (const id of odd) await assert.rejects(queue.result(id), { code: 'resultNotStored' });
    assert.equal(await queue.result(nothing), undefined);
    assert.deepEqual(stableFieldsOf(await queue.get(nothing)), { id: nothing, state: 'completed', attempts: 1 });
  });

  it('a timeout fails the attempt of a handler that hangs, and a NonRetryableError ends the retries', async () => {
    const store = current();
    const queue = store.queue<string>('timeouts', { attempts: 2, backoffMs: 0 });
    const hung: Job<string>[] = [];
    const failures: unknown[] = [];
    const worker = queue.work((job) => {
      if (job.value === 'hopeless') throw new NonRetryableError('hopeless');
      hung.push(job);
      return new Promise<void>(() => {});
    }, QUIET);
    worker.on('failed', ({ attempt }, _, { willRetry }) => failures.push([attempt, willRetry]));
    const id = await queue.add('x', { timeoutMs: 100 });
    await assert.rejects(queue.result(id), { code: 'jobFailed', message: /attempt 2/ });
    await assert.rejects(queue.result(await queue.add('hopeless')), { code: 'jobFailed', message: /1: hopeless/ });
    await worker.close();
    assert.deepEqual(failures, [
      [1, true],
      [2, false],
      [1, false],
    ]);
    await assert.rejects(async () => hung[0]?.done(op.put('timed-out-write', '')), { code: 'jobTimedOut' });
    assert.equal(await queue.cancel(id), false);
    await queue.discard(id);
    await assert.rejects(queue.result(id), { code: 'jobFailed' });
    assert.equal(await queue.get(id), null);
  });

  it('workers share a rate limit', async () => {
    const queue = current().queue<number>('limited', { rateLimit: { limit: 3, windowMs: 3_600_000 } });
    await queue.addMany([1, 2, 3, 4, 5, 6].map((value) => ({ value })));
    const third = Promise.withResolvers<void>();
    let started = 0;
    const handler = async (): Promise<void> => {
      started += 1;
      if (started === 3) third.resolve();
    };
    const workers = [1, 2].map(() => queue.work(handler, { concurrency: 2 }));
    await third.promise;
    await Promise.all(workers.map((worker) => worker.close()));
    assert.equal((await queue.counts()).waiting, 3);
  });

  it('close() with a deadline aborts a handler that hangs, and another worker gets the job', async () => {
    const queue = current().queue<string>('deadline');
    const started = Promise.withResolvers<Job<string>>();
    const closing = queue.work((job) => new Promise<void>(() => started.resolve(job)));
    const id = await queue.add('x');
    const { signal } = await started.promise;
    await closing.close({ timeoutMs: 1 });
    assert.equal(signal.reason.code, 'workerClosed');
    await using _worker = queue.work(async () => 'second');
    assert.equal(await queue.result(id), 'second');
  });
}
