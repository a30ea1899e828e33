// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { calm } from '../../../client/calm.fixture.ts';
import { steppedWorker } from '../producer/debounce.fixture.ts';
import { stableFieldsOf } from './job-status.fixture.ts';

const HOUR_MS = 3_600_000;

test('an idle worker starts a rescheduled job at its new due time, not its old one', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q');
    // Add more delayed jobs than an idle worker's watch caches.
    await queue.addMany(Array.from({ length: 250 }, () => ({ value: 'other', delayMs: HOUR_MS })));
    const [sooner, later] = await queue.addMany([
      { value: 'sooner', delayMs: 2 * HOUR_MS },
      { value: 'later', delayMs: 2_000 },
    ]);
    await using worker = steppedWorker(queue);
    await store.clock.wait(1_000);
    const startMs = store.clock.now();
    await Promise.all([queue.changeDelay(sooner, 5_000), queue.changeDelay(later, 8_000)]);
    const nextStart = async () => [(await worker.next()).job.value, Math.round((store.clock.now() - startMs) / 1_000)];
    assert.deepEqual([...(await nextStart()), ...(await nextStart())], ['sooner', 5, 'later', 8]);
  }));

test('when changeDelay races with a worker, its result tells whether the job was rescheduled or ran', () =>
  calm(async (cluster) => {
    const { clock } = cluster.store;
    const queue = cluster.connect('admin').queue('q');
    const seen = new Set();
    await using _worker = cluster.store.queue('q').work((job) => void seen.add(job.id));
    const answers = new Set();
    for (let waitMs = 0; waitMs < 100; waitMs += 3) {
      const id = await queue.add(null, { delayMs: 80 });
      await clock.wait(waitMs);
      const isMoved = await queue.changeDelay(id, HOUR_MS);
      await clock.wait(500);
      answers.add(isMoved);
      assert.deepEqual([seen.has(id), (await queue.get(id)).state], [!isMoved, isMoved ? 'delayed' : 'completed']);
    }
    assert.equal(answers.size, 2);
  }));

test('dueAt shows when a delay, a retry or a blocked job is due', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q', { backoffMs: HOUR_MS, backoffJitter: 0 });
    const dueHours = ({ dueAt }) => dueAt && Math.round((dueAt - store.clock.date()) / HOUR_MS);
    const listed = (state) => Array.fromAsync(queue.list(state), dueHours);
    await using worker = steppedWorker(queue);
    const retried = await queue.add('retried', { group: 'g', delayMs: 100 });
    const attempt = await worker.next();
    assert.deepEqual(await listed('active'), [undefined]);
    attempt.fail(new Error('no'));
    const delayed = await queue.add('delayed', { delayMs: 2 * HOUR_MS, priority: 1 });
    await queue.addMany([3, 0].map((hours) => ({ value: 'blocked', group: 'g', delayMs: hours * HOUR_MS })));
    await store.clock.wait(1_000);
    assert.deepEqual(
      [await listed('delayed'), await listed('waiting')],
      [
        [1, 2],
        [3, undefined],
      ],
    );

    await queue.changeDelay(delayed, 4 * HOUR_MS);
    const job = await queue.get(delayed);
    assert.deepEqual(stableFieldsOf(job), {
      id: delayed,
      state: 'delayed',
      value: 'delayed',
      attempts: 0,
      error: null,
      priority: 1,
    });
    assert.deepEqual([dueHours({ ...job }), JSON.parse(JSON.stringify(job)).dueAt], [4, job.dueAt.toISOString()]);
    await queue.cancel(retried);
    assert.equal((await queue.get(retried)).dueAt, undefined);
  }));

test('changeDelay refuses a delay that is no number, and counts a negative one as 0', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q');
    const id = await queue.add(null, { delayMs: HOUR_MS });
    for (const delayMs of [undefined, null, '5m', new Date(), { delayMs: 5 }, Number.NaN, 1e16])
      await assert.rejects(queue.changeDelay(id, delayMs), { code: 'invalidArgument' });
    assert.equal((await queue.get(id)).state, 'delayed');
    await queue.changeDelay(id, -5);
    assert.equal((await queue.get(id)).state, 'waiting');
  }));

test('changeDelay does not affect a cron with the same name as the queue', () =>
  calm(async ({ store }) => {
    await using _cron = await store.cron('q', '0 0 1 1 *', () => assert.fail('the cron ran'));
    await store.clock.wait(1_000);
    const [{ keyText }] = await Array.fromAsync(store.range({ prefix: 'cron/q/delayed/' }));
    assert.equal(await store.queue('q').changeDelay(keyText.split('/').slice(4).join('/'), 0), false);
    assert.notEqual(await store.get(keyText), null);
  }));
