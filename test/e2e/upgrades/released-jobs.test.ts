/** This release takes over the jobs and crons that 0.2 and 0.3 stored. `early-jobs.ts` has written the fixtures. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../../src/exports/coterie.ts';
import { unpack } from '../../releases/archives.ts';
import { CRON } from '../../releases/early-jobs.ts';
import { OPTIONS, RELEASE_0_2, RELEASE_0_3, serve } from './released-data.ts';

const EMPTY = { waiting: 0, delayed: 0, active: 0, failed: 0 };
/** Exceeds the number of jobs up to which a drain stores a separate outcome for each job. */
const LONG_DRAIN_JOBS = 1_150;

for (const { version, commit } of [RELEASE_0_2, RELEASE_0_3]) {
  test(`jobs stored by ${version}`, async (t) => {
    const { endpoints } = await serve(t, 1, await unpack(t, commit, 'early-jobs'));
    await using store = connect(endpoints, OPTIONS);
    const queue = store.queue<string>('left');
    const hasOutcomes = version !== '0.2';
    const unfinished = [];
    for (const state of ['waiting', 'delayed']) unfinished.push(...(await Array.fromAsync(queue.list(state))));
    const [waiting, delayed] = ['waiting', 'delayed'].map((name) => unfinished.find(({ value }) => value === name).id);

    await t.test("an old release's jobs are counted, and found in every state", async () => {
      const [status] = await store.queues({ prefix: 'left' });
      assert.deepEqual(status.counts, { waiting: 1, delayed: 3, active: 1, failed: 1 });
      assert.equal(typeof status.oldestWaitingMs, 'number');
      const jobs = [
        { id: 'completed', state: 'completed', ...(hasOutcomes && { result: 'kept' }) },
        { id: 'failed', state: 'failed', value: 'failed', attempts: 1, error: 'no luck' },
        { id: 'retried', state: 'delayed', value: 'retried', attempts: 1, error: 'later' },
        { id: 'active', state: 'active', value: 'active', attempts: 1, ...(hasOutcomes && { progress: 50 }) },
        { id: waiting, state: 'waiting', value: 'waiting', attempts: 0, error: null },
        { id: delayed, state: 'delayed', value: 'delayed', attempts: 0, error: null },
        { id: 'delayed/named', state: 'delayed', value: 'named', attempts: 0, error: null },
        ...(hasOutcomes ? [{ id: 'cancelled', state: 'cancelled' }] : []),
      ];
      for (const job of jobs) assert.partialDeepStrictEqual(await queue.get(job.id), job);
      assert.equal(await queue.result('completed'), hasOutcomes ? 'kept' : undefined);
      await assert.rejects(queue.result('failed'), { code: 'jobFailed', message: /no luck/ });
    });

    await t.test("an old release's jobs can be retried, cancelled, moved and run", async () => {
      await queue.add('a duplicate', { id: 'completed' });
      assert.deepEqual([await queue.retry('failed'), await queue.cancel(delayed)], [1, true]);
      const change = (tx) =>
        Promise.all([queue.in(tx).cancel('delayed/named'), queue.in(tx).changeDelay('retried', 0)]);
      assert.deepEqual(await store.transact(change), [true, true]);
      // Simulates the expiry of the dead worker's lease.
      await store.delete({ prefix: 'queue/left/workers/' });
      await using _worker = queue.work(async ({ value, attempt }) => `${value} ${attempt}`);
      const results = await Promise.all(['failed', 'retried', 'active', waiting].map((id) => queue.result(id)));
      assert.deepEqual(results, ['failed 1', 'retried 2', 'active 2', 'waiting 1']);
      for (const id of [delayed, 'delayed/named']) await assert.rejects(queue.result(id), { code: 'jobCancelled' });
      assert.equal(await queue.result('completed'), hasOutcomes ? 'kept' : undefined);
      assert.deepEqual(await queue.counts(), EMPTY);
    });

    await t.test('jobs that a later release added and an old worker moved are still found', async () => {
      const moved = store.queue('moved');
      assert.equal((await moved.get('completed')).state, 'completed');
      assert.equal(await moved.result('completed'), undefined);
      assert.partialDeepStrictEqual(await moved.get('failed'), { state: 'failed', attempts: 2, priority: 3 });
      await assert.rejects(moved.result('failed'), { code: 'jobFailed', message: /no luck/ });
      assert.equal(await moved.retry('failed'), 1);
      await using _worker = moved.work(async ({ value }) => value);
      assert.equal(await moved.result('failed'), 'failed');
    });

    await t.test("an old release's jobs are not reported as completed after a long drain", async () => {
      const drained = store.queue('drained');
      const waiter = assert.rejects(drained.result('last'), { code: 'jobCancelled' });
      await drained.addMany(Array.from({ length: LONG_DRAIN_JOBS }, (_, value) => ({ value, priority: 1 })));
      assert.equal(await drained.drain(), LONG_DRAIN_JOBS + 1);
      await waiter;
      assert.equal(await drained.get('last'), null);
    });

    await t.test("an old release's cron can be listed and removed", async () => {
      const expected = { ...CRON, nextRun: new Date('2199-01-01'), lastRun: null, instances: 0 };
      assert.partialDeepStrictEqual(await store.crons(), [expected]);
      assert.equal(await store.removeCron(CRON.name), true);
      assert.equal(await store.count({ prefix: 'cron/' }), 0);
    });
  });
}
