import assert from 'node:assert/strict';
import { it } from 'node:test';
import { type Job, op, type Queue, type Store, type Transaction } from '../../../../exports/coterie.ts';

/** The first three jobs are in a group, which nests their writes most deeply. The others are not due. */
const jobs = (count: number) =>
  numbers(count).map((value) => (value < 3 ? { value, group: 'g' } : { value, delayMs: 3_600_000 }));
const numbers = (length: number): number[] => Array.from({ length }, (_, number) => number);

/** Runs `handler` for the next job of the queue, and settles as it does. */
async function handleOne<T, R>(queue: Queue<T>, handler: (job: Job<T>) => Promise<R>): Promise<R> {
  const handled = Promise.withResolvers<R>();
  await using _worker = queue.work((job) => handler(job).then(handled.resolve, handled.reject));
  return await handled.promise;
}

/** The part of the queue suite for `queue.in(tx)` and `job.transact`. */
export function transactionCases(current: () => Store): void {
  it('concurrent completions with writes each get their own revision', async () => {
    const store = current();
    const queue = store.queue<number>('tx-revisions');
    const ids = await queue.addMany(numbers(8).map((value) => ({ value })));
    const handler = (job: Job<number>): Promise<void> => {
      const key = `tx-invoices/${job.value}`;
      return job.value % 2 === 0 ? job.transact((tx) => tx.put(key, '')) : job.done(op.put(key, ''));
    };
    await using _worker = queue.work(handler, { concurrency: ids.length });
    await Promise.all(ids.map((id) => queue.result(id)));
    const revisions = await Array.fromAsync(store.range({ prefix: 'tx-invoices/' }), (kv) => kv.modRevision);
    assert.equal(new Set(revisions).size, ids.length);
  });

  it('a transaction adds its jobs once, with their options, and none if it throws', async () => {
    const store = current();
    const [pay, ship] = [store.queue<string>('tx-pay'), store.queue<string>('tx-ship')];
    await pay.add('old', { id: 'taken' });
    const duplicates: string[] = [];
    const onDuplicate = (id: string) => duplicates.push(id);
    const checkout = (order: number) =>
      store.transact(async (tx) => {
        await tx.increment('tx-stock', -1);
        pay.in(tx).add('first', { id: `order-${order}`, priority: 3, onDuplicate });
        pay.in(tx).add('second', { id: `order-${order}` });
        pay.in(tx).add('new', { id: 'taken', onDuplicate });
        return ship.in(tx).add('later', { delayMs: 3_600_000 });
      });
    const [id = ''] = await Promise.all(numbers(4).map(checkout));
    const failing = store.transact((tx) => {
      pay.in(tx).add('never');
      ship.in(tx).add('invalid', { priority: 0.5 });
    });
    await assert.rejects(failing, { code: 'invalidArgument' });
    assert.deepEqual([(await pay.counts()).waiting, (await ship.counts()).delayed], [5, 4]);
    assert.deepEqual(duplicates, ['taken', 'taken', 'taken', 'taken']);
    assert.partialDeepStrictEqual(await pay.get('order-1'), { value: 'first', priority: 3 });
    assert.deepEqual([(await pay.get('taken'))?.value, (await ship.get(id))?.value], ['old', 'later']);
  });

  it('a transaction adds 1,024 jobs, and those of a group in order', async () => {
    const store = current();
    const queue = store.queue<number>('tx-group');
    const add = (count: number) => store.transact((tx) => queue.in(tx).addMany(jobs(count)));
    const ids = await add(1_024);
    const seen: number[] = [];
    await using _worker = queue.work(({ value }) => void seen.push(value), { concurrency: 3 });
    await queue.result(ids[2] ?? '');
    assert.deepEqual(seen, [0, 1, 2]);
  });

  it('job.transact runs again after a conflict, and completes the job with its writes and result', async () => {
    const store = current();
    const queue = store.queue<number>('tx-job');
    const next = store.queue<number>('tx-next');
    await store.put('tx-count', '7');
    const id = await queue.add(1, { group: 'g' });
    const changes = [() => store.delete('tx-count'), () => store.put('tx-read/129', '')];
    const result = await handleOne(queue, (job) =>
      job.transact(async (tx) => {
        await Promise.all(numbers(130).map((number) => tx.get(`tx-read/${number}`)));
        const count = await tx.increment('tx-count');
        await store.outsideTransaction(() => changes.shift()?.());
        next.in(tx).addMany(jobs(127));
        return count;
      }),
    );
    assert.deepEqual([result, await queue.result(id), changes.length], [1, 1, 0]);
    assert.deepEqual([(await store.get('tx-count'))?.version, (await next.counts()).delayed], [1, 124]);
  });

  it('job.transact commits 1,024 writes beside small completions, and 20,001 writes fail without completing the job', async () => {
    const store = current();
    const queue = store.queue<number>('tx-large', { attempts: 1 });
    const counts = [1, 30, 1_025, 200, 1];
    const ids = await queue.addMany(counts.map((value) => ({ value })));
    const changes = [() => store.put('tx-large/1025/0', '10')];
    const write = (job: Job<number>, count: number) =>
      job.transact(async (tx) => {
        const keys = numbers(count - 1).map((number) => `tx-large/${job.value}/${number}`);
        const [first = 0] = await Promise.all(keys.map((key) => tx.increment(key)));
        if (count === 1_024) await store.outsideTransaction(() => changes.shift()?.());
        store.queue('tx-large-next').in(tx).add(null, { group: job.id });
        return first;
      });
    const handler = async (job: Job<number>) => {
      if (job.value <= 1_024) return write(job, job.value);
      const tooMany = job.transact((tx) => numbers(20_001).map((number) => tx.delete(`tx-large/${number}`)));
      await assert.rejects(tooMany, { code: 'tooManyOperations', message: /has 20001 writes/ });
      return write(job, 1_024);
    };
    await using _worker = queue.work(handler, { concurrency: counts.length });
    assert.deepEqual(await Promise.all(ids.map((id) => queue.result(id))), [0, 1, 11, 1, 0]);
    assert.equal(await store.count({ prefix: 'tx-large/' }), 29 + 1_023 + 199);
  });

  it("job.transact validates a read-only callback's reads, leaves the job active after a throw, and is fenced", async () => {
    const store = current();
    const queue = store.queue<number>('tx-fence');
    await queue.add(1);
    await handleOne(queue, async (job) => {
      await assert.rejects(
        job.transact(() => assert.fail('declined')),
        /declined/,
      );
      assert.equal((await queue.get(job.id))?.state, 'active');
      const read = async (tx: Transaction) => {
        const kv = await tx.get('tx-flag');
        if (kv === null) await store.outsideTransaction(() => store.put('tx-flag', 'set'));
        return kv?.valueText;
      };
      assert.equal(await job.transact(read), 'set');
      await assert.rejects(
        job.transact(() => assert.fail('must not run')),
        /already completed/,
      );
    });
    await queue.add(2);
    const cancelled = handleOne(queue, (job) =>
      job.transact(async (tx) => {
        tx.put('tx-fenced', '');
        await current().outsideTransaction(() => queue.cancel(job.id));
      }),
    );
    await assert.rejects(cancelled, { code: 'jobCancelled' });
    assert.equal(await store.get('tx-fenced'), null);
  });

  it('job.transact can add jobs to the group of the job that it completes', async () => {
    const queue = current().queue<number>('tx-own-group');
    const handled: number[] = [];
    await queue.add(1, { group: 'g' });
    const last = Promise.withResolvers<void>();
    const successors = (value: number) => (value === 1 ? [2, 3] : value === 2 ? [4] : []);
    const handler = async (job: Job<number>): Promise<void> => {
      handled.push(job.value);
      const added = successors(job.value).map((value) => ({ value, group: 'g' }));
      await job.transact((tx) => queue.in(tx).addMany(added));
      if (job.value === 4) last.resolve();
    };
    await using _worker = queue.work(handler, { concurrency: 3, onError: last.reject });
    await last.promise;
    assert.deepEqual(handled, [1, 2, 3, 4]);
  });

  it('a job that adds a successor with its own id gets an error that explains why it cannot', async () => {
    const queue = current().queue<number>('tx-steps');
    for (const options of [{ id: 'order-7' }, {}]) {
      const id = await queue.add(1, options);
      await handleOne(queue, async (job) => {
        const refusal = { code: 'duplicateKey', message: new RegExp(`'${id}' cannot add a job with its own id`) };
        await assert.rejects(job.done(op.put('tx-step', ''), queue.adds(2, { id })), refusal);
        await assert.rejects(
          job.transact((tx) => queue.in(tx).add(2, { id })),
          refusal,
        );
      });
    }
  });
}
