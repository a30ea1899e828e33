import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, describe, it } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import { until } from '../../../../test/support/until.ts';
import { type Job, op, type Queue, RefusedError, type Store } from '../../../exports/coterie.ts';
import type { LockFixture } from '../lock/lock.suite.ts';
import { changeDelayCases } from './admin/change-delay.suite.ts';
import { groupControlCases } from './admin/group-control.suite.ts';
import { changesInTransactionCases } from './admin/in-transaction.suite.ts';
import { jobControlCases } from './admin/job-control.suite.ts';
import { stableFieldsOf } from './admin/job-status.fixture.ts';
import { groupAndRetryCases } from './groups-and-retries.suite.ts';
import { debounceCases } from './producer/debounce.suite.ts';
import { transactionCases } from './producer/transactions.suite.ts';

/** Queues pass this suite on every kind of store. */
export function queueSuite(name: string, setUp: () => Promise<LockFixture>): void {
  describe(`${name}: queues`, () => {
    let fixture: LockFixture;
    let store: Store;

    before(async () => {
      fixture = await setUp();
      store = fixture.connect();
    });

    after(async () => {
      await store.close();
      await fixture.tearDown();
    });

    /** Waits until the queue's job counts match `counts`. States that are not listed must be 0. */
    async function holds(queue: Queue<unknown>, counts: Partial<Awaited<ReturnType<Queue<unknown>['counts']>>>) {
      const expected = { waiting: 0, delayed: 0, active: 0, failed: 0, ...counts };
      let found = {};
      const isExpected = async () => {
        found = await queue.counts();
        return isDeepStrictEqual(found, expected) || undefined;
      };
      await until(isExpected, () => `the counts are ${JSON.stringify(found)}`);
    }

    it('jobs run in the order in which they were added, and done() commits its writes with the completion', async () => {
      const queue = store.queue<number>('order');
      const ids: string[] = [];
      for (let n = 0; n < 20; n += 1) ids.push(await queue.add(n));
      const seen: number[] = [];
      await using _worker = queue.work(async (job) => {
        assert.equal(job.attempt, 1);
        seen.push(job.value);
        if (job.value % 2 === 0) await job.done(op.put(`results/${job.id}`, String(job.value)));
      });
      await holds(queue, {});
      assert.deepEqual(seen, [...ids.keys()]);
      assert.equal(await store.count({ prefix: 'results/' }), 10);
      const left = await Array.fromAsync(store.range({ prefix: 'queue/order/' }), (kv) => kv.keyText.split('/')[2]);
      assert.deepEqual(new Set(left), new Set(['_receipts', '_totals', 'completed', 'workers']));
    });

    it('leases, locks, jobs and cron runs serialize to plain JSON, for logging', async () => {
      const asJson = (value: object): object => JSON.parse(JSON.stringify(value));
      await using lease = await store.lease(60);
      assert.deepEqual(asJson(lease), { id: String(lease.id), ttlSeconds: 60 });
      await using lock = await store.lock('json');
      assert.deepEqual(asJson(lock), { token: lock.token });
      const { promise: job, resolve } = Promise.withResolvers<object>();
      const queue = store.queue('json');
      const id = await queue.add('x');
      await using _worker = queue.work(async (taken) => resolve({ ...asJson(taken), token: taken.token > 0 }));
      assert.deepEqual(await job, { id, value: 'x', attempt: 1, token: true });
      const { promise: run, resolve: ran } = Promise.withResolvers<object>();
      await using _cron = await store.cron('json', '* * * * * *', async (begun) => ran(Object.keys(asJson(begun))));
      assert.deepEqual(await run, ['at', 'attempt', 'token']);
    });

    it('a job id deduplicates adds, even after completion, and adds() works in a transaction', async () => {
      const queue = store.queue<string>('ids');
      assert.equal(await queue.add('a', { id: 'tenants/7' }), 'tenants/7');
      await queue.add('b', { id: 'tenants/7' });
      await store
        .txn()
        .then(op.put('order', 'paid'), queue.adds('c', { id: 'tenants/7' }), queue.adds('d'))
        .commit();
      await holds(queue, { waiting: 2 });
      const seen: string[] = [];
      await using _worker = queue.work(async ({ value }) => void seen.push(value));
      await holds(queue, {});
      await queue.add('e', { id: 'tenants/7' });
      await queue.add('f');
      await holds(queue, {});
      assert.deepEqual(seen, ['a', 'd', 'f']);
    });

    it('a delayed job does not start before its due time', async () => {
      const queue = store.queue<number>('delayed');
      const began = new Map<number, number>();
      await using _worker = queue.work(async ({ value }) => void began.set(value, store.clock.date().getTime()));
      const from = store.clock.date().getTime();
      for (const delayMs of [300, 0, 100]) await queue.add(delayMs, { delayMs });
      await holds(queue, {});
      assert.deepEqual(new Set(began.keys()), new Set([0, 100, 300]));
      for (const [delayMs, atMs] of began) assert.ok(atMs >= from + delayMs);
    });

    it('a job that throws is retried, and then stays failed until retry() is called', async () => {
      const queue = store.queue<string>('errors', { attempts: 3, backoffMs: 10 });
      let isFixed = false;
      const attempts: number[] = [];
      const handler = async ({ attempt }) => {
        attempts.push(attempt);
        if (!isFixed) throw new Error(`no luck at attempt ${attempt}`);
      };
      await using _worker = queue.work(handler, { onError: () => {} });
      const id = await queue.add('x');
      await holds(queue, { failed: 1 });
      const failed = await Array.fromAsync(queue.list('failed'), stableFieldsOf);
      assert.deepEqual(failed, [{ id, state: 'failed', value: 'x', attempts: 3, error: 'no luck at attempt 3' }]);
      assert.equal(await queue.retry('another'), 0);
      isFixed = true;
      assert.equal(await queue.retry(id), 1);
      await holds(queue, {});
      assert.deepEqual(attempts, [1, 2, 3, 1]);
      isFixed = false;
      await queue.add('y');
      await holds(queue, { failed: 1 });
      assert.equal(await queue.discard(), 1);
      await holds(queue, {});
    });

    it("a dead worker's job is requeued, and the dead worker cannot complete it", async () => {
      const queue = store.queue<string>('mortal');
      const mortal = fixture.connect();
      const taken = Promise.withResolvers<Job<string>>();
      mortal.queue<string>('mortal').work(
        async (job) => {
          taken.resolve(job);
          await once(job.signal, 'abort');
        },
        { ttlSeconds: 4 },
      );
      const id = await queue.add('x');
      const lost = await taken.promise;
      await mortal.close(); // stops renewing its lease
      const again = Promise.withResolvers<Job<string>>();
      await using _worker = queue.work(async (job) => again.resolve(job));
      const job = await again.promise;
      assert.deepEqual([job.id, job.attempt], [id, 2]);
      assert.ok(job.token > lost.token);
      await holds(queue, {});
      const late = store.txn().if(lost.holds).then(op.put('late', ''));
      assert.equal((await late.commit()).succeeded, false);
    });

    it('a closing worker takes no new jobs, and finishes its running ones', async () => {
      const queue = store.queue<number>('closing');
      const [begun, end] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
      const worker = queue.work(async () => {
        begun.resolve();
        await end.promise;
      });
      await queue.add(1);
      await queue.add(2);
      await begun.promise;
      const closed = worker.close();
      await holds(queue, { waiting: 1, active: 1 });
      end.resolve();
      await closed;
      assert.equal(worker.signal.aborted, true);
      await holds(queue, { waiting: 1 });
    });

    it('ten workers run each job once, within their concurrency limit', async () => {
      const queue = store.queue<number>('ten');
      const seen = new Map<number, number>();
      let underway = 0;
      const workers = Array.from({ length: 10 }, () =>
        queue.work(
          async ({ value }) => {
            underway += 1;
            assert.ok(underway <= 20);
            seen.set(value, (seen.get(value) ?? 0) + 1);
            await new Promise(setImmediate);
            underway -= 1;
          },
          { concurrency: 2 },
        ),
      );
      await Promise.all(Array.from({ length: 300 }, (_, n) => queue.add(n)));
      await holds(queue, {});
      await Promise.all(workers.map((worker) => worker.close()));
      assert.equal(seen.size, 300);
      assert.deepEqual(new Set(seen.values()), new Set([1]));
    });

    it('a worker drains a backlog, and the store accepts its largest batches', async (t) => {
      const commit = t.mock.method(store, 'commit');
      for (const options of [{}, { rateLimit: { limit: 1_000, windowMs: 1_000 } }]) {
        const queue = store.queue<number>(`backlog ${Object.keys(options)}`, options);
        const values = Array.from({ length: 200 }, (_, value) => value);
        await queue.addMany(values.map((value) => ({ value, id: `job/${value}` })));
        const seen: number[] = [];
        await using _worker = queue.work(async ({ value }) => seen.push(value), { concurrency: 40 });
        await holds(queue, {});
        assert.deepEqual(
          seen.toSorted((a, b) => a - b),
          values,
        );
      }
      const outcomes = await Promise.allSettled(commit.mock.calls.map(({ result }) => result));
      assert.deepEqual(
        outcomes.filter((each) => each.status === 'rejected' && each.reason instanceof RefusedError),
        [],
      );
    });

    it('release() requeues a job, and invalid writes in done() fail it', async () => {
      const queue = store.queue<string>('back', { attempts: 1 });
      let times = 0;
      await using _worker = queue.work(async (job) => {
        times += 1;
        if (times === 1) return job.release();
        await job.done(op.put('twice', ''), op.put('twice', ''));
      });
      await queue.add('x');
      await holds(queue, { failed: 1 });
      assert.equal(times, 2);
    });

    jobControlCases(() => store);
    groupAndRetryCases(() => store);
    transactionCases(() => store);
    debounceCases(() => store);
    changeDelayCases(() => store);
    changesInTransactionCases(() => store);
    groupControlCases(() => store);

    it('an invalid value, name or number is rejected with a descriptive error', async () => {
      assert.throws(() => store.queue(''), { code: 'invalidArgument' });
      assert.throws(() => store.queue('q', { attempts: 0 }), { code: 'invalidArgument' });
      assert.throws(() => store.queue('q').work(async () => {}, { concurrency: 0 }), { code: 'invalidArgument' });
      await assert.rejects(store.queue('q').add(undefined), { code: 'invalidArgument' });
      await assert.rejects(store.queue('q').add(1, { id: '' }), { code: 'invalidArgument' });
      await assert.rejects(store.queue('q').add(1, { delayMs: Number.NaN }), { code: 'invalidArgument' });
    });
  });
}
