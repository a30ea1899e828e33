/** This version's queue client running alongside the previous release's, as during a deploy. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { connect, op, UnavailableError } from '../../../src/exports/coterie.ts';
import { asOutageOf } from '../../../src/store/client/kv/outage-errors.ts';
import { leftovers, steppedWorker } from '../../../src/store/recipes/queue/producer/debounce.fixture.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { eventually, PATIENCE_MS, until } from '../../support/until.ts';

const EMPTY = { waiting: 0, delayed: 0, active: 0, failed: 0 };
const HOUR_MS = 3_600_000;
const QUIET = { ttlSeconds: 60, onError: () => {} };

test('queues shared with a client of 0.10', async (t) => {
  const release = await unpackRelease('822f9756');
  const cluster = await TestCluster.start(1);
  t.after(() => cluster.close());
  const clients = { old: release.connect, new: connect };
  const open = (version) => clients[version](cluster.endpoints, { timeoutMs: PATIENCE_MS });
  await using old = open('old');
  await using store = open('new');
  const stores = { old, new: store };

  await t.test("draining a long queue rejects the old client's pending wait for a result", async () => {
    const [ours, theirs] = [store.queue('drained'), old.queue('drained')];
    await ours.addMany(Array.from({ length: 1_150 }, (_, value) => ({ value })));
    const waiter = assert.rejects(theirs.result(await theirs.add('last', { priority: -1 })), { code: 'jobCancelled' });
    assert.equal(await ours.drain(), 1_151);
    await waiter;
  });

  for (const [writer, reader] of [
    ['old', 'new'],
    ['new', 'old'],
  ]) {
    await t.test(`the ${reader} client takes over the jobs that the ${writer} one left in every state`, async () => {
      const name = `left-by-${writer}`;
      await using dying = open(writer);
      const theirs = dying.queue(name, { attempts: 3, backoffMs: HOUR_MS });
      const [isActive, isDead] = [Promise.withResolvers(), Promise.withResolvers()];
      const fail = () => Promise.reject(new Error('no luck'));
      const failing = dying.queue(name, { attempts: 1 }).work(fail, QUIET);
      await assert.rejects(theirs.result(await theirs.add('failed', { id: 'failed' })), /no luck/);
      await failing.close();
      await theirs.addMany(['completed', 'retried', 'active'].map((id) => ({ value: id, id })));
      theirs.work(async (job) => {
        if (job.id === 'completed') return 'kept';
        if (job.id === 'retried') throw new Error('later');
        await job.progress(50).then(isActive.resolve);
        await isDead.promise;
      }, QUIET);
      await isActive.promise;
      await until(
        async () => (await theirs.counts()).delayed || undefined,
        () => 'the retry to be stored',
      );
      const waiting = await theirs.add('waiting', { priority: -1 });
      const delayed = await theirs.add('delayed', { delayMs: HOUR_MS });
      await theirs.cancel(await theirs.add('cancelled', { id: 'cancelled' }));

      const ours = stores[reader].queue(name);
      const ids = ['completed', 'failed', 'retried', 'active', waiting, delayed, 'cancelled'];
      assert.deepEqual(await Promise.all(ids.map(async (id) => (await ours.get(id)).state)), [
        'completed',
        'failed',
        'delayed',
        'active',
        'waiting',
        'delayed',
        'cancelled',
      ]);
      assert.deepEqual([await ours.result('completed'), (await ours.get('active')).progress], ['kept', 50]);
      await assert.rejects(ours.result('failed'), { code: 'jobFailed', message: /no luck/ });
      await dying.close().then(isDead.resolve);
      await store.delete({ prefix: `queue/${name}/workers/` });
      assert.deepEqual(
        [await ours.retry('failed'), await ours.cancel('retried'), await ours.cancel(delayed)],
        [1, true, true],
      );
      await using _worker = ours.work(async ({ value, attempt }) => `${value} ${attempt}`, QUIET);
      for (const each of [store, old]) {
        const results = await Promise.all(['failed', 'active', waiting].map((id) => each.queue(name).result(id)));
        assert.deepEqual(results, ['failed 1', 'active 2', 'waiting 1']);
        assert.deepEqual(await each.queue(name).counts(), EMPTY);
      }
    });

    await t.test(`the ${reader} client cancels a job that a worker of the ${writer} one is running`, async () => {
      const name = `run-by-${writer}`;
      const running = Promise.withResolvers();
      await using _worker = stores[writer].queue(name).work(async (job) => {
        const aborted = once(job.signal, 'abort');
        running.resolve(job);
        await aborted;
      }, QUIET);
      const queue = stores[reader].queue(name);
      const id = await queue.add(1);
      const { signal } = await running.promise;
      assert.equal(await queue.cancel(id), true);
      await until(
        () => signal.reason,
        () => 'the signal to abort',
      );
      assert.equal(signal.reason.code, 'jobCancelled');
      await assert.rejects(stores[writer].queue(name).result(id), { code: 'jobCancelled' });
    });
  }

  await t.test('the old worker runs the jobs of groups, and moves a failed job to its dead-letter queue', async () => {
    const ours = store.queue('newer', { deadLetter: 'dead' });
    const [grouped, failing] = [await ours.add('grouped', { group: 'g' }), await ours.add('fails')];
    const handler = async ({ value }) => (value === 'fails' ? assert.fail('no luck') : value);
    await using _oldWorker = old.queue('newer', { attempts: 1 }).work(handler, QUIET);
    assert.equal(await ours.result(grouped), 'grouped');
    await eventually(async () => (await store.queue('dead').counts()).waiting === 1, 'the dead letter');
    assert.partialDeepStrictEqual(await Array.fromAsync(store.queue('dead').list('waiting')), [
      { value: 'fails', deadLetterOf: { queue: 'newer', id: failing, error: 'no luck' } },
    ]);
  });

  await t.test('workers of both versions share a queue and its retries, and each job completes once', async () => {
    const options = { backoffMs: 1, rateLimit: { limit: 1_000, windowMs: 1_000 } };
    const queues = [old.queue('shared', options), store.queue('shared', options)];
    // Each worker holds its first jobs until the other has one too.
    const started = [Promise.withResolvers(), Promise.withResolvers()];
    const work = (index, put) =>
      queues[index].work(
        async (job) => {
          started[index].resolve();
          await started[1 - index].promise;
          if (job.attempt === 1) throw new Error('again');
          await job.done(put(`shared/${job.value}`, ''));
        },
        { ...QUIET, concurrency: 2 },
      );
    await using oldWorker = work(0, release.op.put);
    await using _newWorker = work(1, op.put);
    const ids = [];
    for (let n = 0; n < 12; n += 1) ids.push(await queues[n % 2].add(n, { id: `job-${n}`, priority: (n % 3) - 1 }));
    await Promise.all(queues.flatMap((queue) => ids.map((id) => queue.result(id))));
    assert.deepEqual(
      await Array.fromAsync(store.range({ prefix: 'shared/' }), ({ version }) => version),
      Array(12).fill(1),
    );
    assert.deepEqual([await queues[1].counts(), oldWorker.signal.aborted], [EMPTY, false]);
  });

  await t.test('the old worker does not count an attempt that the new worker lost to an outage', async () => {
    const [theirs, ours] = [old, store].map((each) => each.queue('excused', { attempts: 2, backoffMs: 1 }));
    const id = await ours.add(null);
    const worker = ours.work(() => {
      void worker.close();
      throw asOutageOf(store, new UnavailableError('injected'));
    }, QUIET);
    await once(worker.signal, 'abort');
    await using _oldWorker = theirs.work(() => assert.fail(), QUIET);
    await assert.rejects(theirs.result(id), /failed at attempt 3/);
  });

  await t.test('workers of both versions run each job of a backlog once, and a group in order', async () => {
    const queue = store.queue('backlog');
    const values = Array.from({ length: 60 }, (_, value) => value);
    const isGrouped = (value) => value % 5 === 0;
    const ids = await queue.addMany(values.map((value) => ({ value, group: isGrouped(value) ? 'g' : undefined })));
    const seen = [];
    await using workers = new AsyncDisposableStack();
    for (const each of [old, store, old, store])
      workers.use(each.queue('backlog').work(({ value }) => seen.push(value), QUIET));
    await Promise.all(ids.map((id) => queue.result(id)));
    assert.equal(seen.length, values.length);
    assert.deepEqual(seen.filter(isGrouped), values.filter(isGrouped));
  });

  await t.test(
    'the old worker runs debounced jobs one at a time, ends with the latest value, and leaves no key',
    async () => {
      const queue = store.queue('debounced');
      const add = (value) => queue.add(value, { debounceKey: 'k' });
      const theirs = old.queue('debounced', { attempts: 1, groupConcurrency: 4 });
      await Promise.all([add(1), add(2)]);
      await using worker = steppedWorker(theirs);
      const first = await worker.next();
      const second = await add(3);
      assert.equal(await add(4), second);
      // A starting worker scans for groups that need repair.
      await theirs.work(() => assert.fail('the successor has started early'), QUIET).close();
      await queue.add('plain');
      (await worker.next()).finish();
      assert.deepEqual([worker.seen, (await theirs.get(first.job.id)).state], [[2, 'plain'], 'active']);
      first.finish();
      const failing = await worker.next();
      const third = await add(5);
      failing.fail(new Error('no'));
      (await worker.next()).finish();
      assert.deepEqual([await theirs.result(first.job.id), await queue.result(third)], [2, 5]);
      assert.deepEqual([await queue.retry(second), worker.seen], [0, [2, 'plain', 4, 5]]);
      await eventually(async () => (await leftovers(store, 'debounced')).length === 0, 'the keys to be deleted');
    },
  );

  await t.test('changeDelay wakes a sleeping old worker', async () => {
    const queue = store.queue('moved');
    const ids = await queue.addMany([0, 50].map((value) => ({ value, delayMs: HOUR_MS })));
    await using _worker = old.queue('moved').work(({ value }) => value, QUIET);
    await queue.result(await queue.add('first'));
    for (const [index, delayMs] of [0, 50].entries()) {
      assert.equal(await queue.changeDelay(ids[index], delayMs), true);
      assert.equal(await queue.result(ids[index]), delayMs);
    }
  });

  await t.test('a transaction cancels and moves the jobs of the old worker', async () => {
    const [theirs, ours] = [old.queue('q', { backoffMs: HOUR_MS }), store.queue('q')];
    await using worker = steppedWorker(theirs);
    const retried = await theirs.add('retried');
    (await worker.next()).fail(new Error('later'));
    await eventually(async () => (await ours.get(retried)).dueAt !== undefined, 'the retry to be stored');
    const running = await theirs.add('running');
    const { signal } = (await worker.next()).job;
    const change = (tx) => Promise.all([ours.in(tx).cancel(running), ours.in(tx).changeDelay(retried, 0)]);
    assert.deepEqual(await store.transact(change), [true, true]);
    (await worker.next()).finish();
    assert.equal(await theirs.result(retried), 'retried');
    await eventually(() => signal.reason?.code === 'jobCancelled', 'the signal to abort');
    await assert.rejects(theirs.result(running), { code: 'jobCancelled' });
  });
});
