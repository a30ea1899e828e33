import assert from 'node:assert/strict';
import { it } from 'node:test';
import { eventually } from '../../../../../test/support/until.ts';
import type { Store } from '../../../../exports/coterie.ts';
import { stableFieldsOf } from '../admin/job-status.fixture.ts';
import { leftovers, steppedWorker } from './debounce.fixture.ts';

const HOUR_MS = 3_600_000;
const EMPTY = { waiting: 0, delayed: 0, active: 0, failed: 0 };
const KEY = { debounceKey: 'doc/7' };

/** The part of the queue suite for `debounceKey`. */
export function debounceCases(current: () => Store): void {
  it('a debounced burst runs once, and the values that arrive during a run are run once after it', async () => {
    const store = current();
    const queue = store.queue<number>('debounced', { groupConcurrency: 3 });
    const first = await queue.add(1, KEY);
    assert.deepEqual(await Promise.all([2, 3].map((value) => queue.add(value, KEY))), [first, first]);
    assert.deepEqual(stableFieldsOf(await queue.get(first)), {
      id: first,
      state: 'waiting',
      value: 3,
      attempts: 0,
      error: null,
    });
    await using worker = steppedWorker(queue);
    const running = await worker.next();
    assert.equal(running.job.group, undefined);
    const second = await queue.add(4, KEY);
    assert.notEqual(second, first);
    assert.equal(await queue.add(5, KEY), second);
    // Another key is independent, even if it starts with this one.
    await queue.add(100, { debounceKey: 'doc/7:1' });
    (await worker.next()).finish();
    assert.deepEqual([worker.seen, (await queue.get(first))?.value], [[3, 100], 3]);
    running.finish();
    (await worker.next()).finish();
    assert.deepEqual([await queue.result(first), await queue.result(second), worker.seen], [3, 5, [3, 100, 5]]);
    await eventually(async () => (await leftovers(store, 'debounced')).length === 0, 'the keys to be deleted');
  });

  it('addMany and transactions merge values with one debounce key, and return the id of the job that runs them', async () => {
    const store = current();
    const queue = store.queue<string>('debounced-many');
    const later = { debounceKey: 'a', delayMs: HOUR_MS };
    const [a, plain, b, again] = await queue.addMany([
      { value: 'a1', ...later },
      { value: 'plain', id: 'plain' },
      { value: 'b1', debounceKey: 'b' },
      { value: 'a2', debounceKey: 'a' },
    ]);
    assert.deepEqual([plain, again], ['plain', a]);
    assert.partialDeepStrictEqual(await queue.get(a), { state: 'delayed', value: 'a2' });
    const ids = await store.transact(async (tx) => {
      const c = await queue.in(tx).add('c1', { debounceKey: 'c' });
      void queue.in(tx).add('a3', later);
      const jobs = [
        { value: 'c2', debounceKey: 'c', delayMs: HOUR_MS },
        { value: 'b2', debounceKey: 'b' },
      ];
      return [c, ...(await store.queue('debounced-many').in(tx).addMany(jobs))];
    });
    assert.deepEqual(ids, [ids[0], ids[0], b]);
    const failing = store.transact(async (tx) => {
      await queue.in(tx).add('never', later);
      throw new Error('rolled back');
    });
    await assert.rejects(failing, /rolled back/);
    const values = await Promise.all([a, b, ids[0]].map(async (id) => (await queue.get(id))?.value));
    assert.deepEqual(values, ['a3', 'b2', 'c2']);
    assert.deepEqual(await queue.counts(), { ...EMPTY, waiting: 3, delayed: 1 });

    const many = Array.from({ length: 240 }, (_, at) => ({ value: `v${at}`, debounceKey: `k${at % 120}` }));
    const manyIds = await queue.addMany(many);
    assert.deepEqual(manyIds.slice(120), manyIds.slice(0, 120));
    assert.deepEqual(await queue.addMany(many), manyIds);
    assert.deepEqual([(await queue.get(manyIds[119]))?.value, await queue.drain()], ['v239', 124]);
    assert.deepEqual(await leftovers(store, 'debounced-many'), []);
  });

  it('a failed job is never retried after a newer value of its debounce key', async () => {
    const store = current();
    const queue = store.queue<number>('debounced-failed', { attempts: 1 });
    await using worker = steppedWorker(queue);
    const fail = async (id: string, attempt = worker.next()) => {
      (await attempt).fail(new Error('no'));
      await assert.rejects(queue.result(id), { code: 'jobFailed' });
    };
    const first = await queue.add(1, KEY);
    await fail(first);
    assert.equal(await queue.retry(first), 1);
    await fail(first);

    const second = await queue.add(2, KEY);
    assert.deepEqual([await queue.get(first), await queue.retry(first)], [null, 0]);
    await assert.rejects(queue.result(first), { code: 'jobFailed' });

    const running = worker.next();
    await running;
    const third = await queue.add(3, KEY);
    await fail(second, running);
    (await worker.next()).finish();
    await queue.result(third);
    assert.equal((await queue.get(second))?.state, 'failed');
    assert.deepEqual([await queue.retry(), await queue.counts(), worker.seen], [0, EMPTY, [1, 1, 2, 3]]);
    await eventually(async () => (await leftovers(store, 'debounced-failed')).length === 0, 'the keys to be deleted');
  });

  it('a job can add the next value of its own debounce key in the transaction that completes it', async () => {
    const queue = current().queue<number>('debounced-self');
    const last = Promise.withResolvers<string>();
    await using _worker = queue.work(
      (job) =>
        job.transact(async (tx) => {
          if (job.value < 3) return await queue.in(tx).add(job.value + 1, KEY);
          last.resolve(job.id);
          return 'done';
        }),
      { onError: last.reject },
    );
    await queue.add(1, KEY);
    assert.equal(await queue.result(await last.promise), 'done');
  });
}
