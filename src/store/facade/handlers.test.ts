import assert from 'node:assert/strict';
import { it } from 'node:test';
import { type JobHandler, open } from '../../exports/coterie.ts';

it('lock, transact and cron take synchronous functions', async () => {
  await using store = await open(':memory:');
  assert.equal((await store.lock('lock', () => 1)) satisfies number, 1);
  await store.transact((tx) => tx.put('k', 'v'));
  assert.equal((await store.transact((tx) => tx.get('k')))?.valueText, 'v');
  const ran = Promise.withResolvers<Date>();
  await using _cron = await store.cron('cron', '0 3 1 1 *', (run) => [ran.resolve(run.at)]);
  await store.triggerCron('cron');
  await ran.promise;
});

it("a job's handler may be synchronous, and its declared result is checked", async () => {
  await using store = await open(':memory:');
  const queue = store.queue<number, number>('double', { attempts: 1 });
  await using _worker = queue.work(
    ({ value }) => {
      if (value < 0) throw new Error('negative');
      return 2 * value;
    },
    { onError: () => {} },
  );
  assert.equal(await queue.result(await queue.add(2)), 4);
  await assert.rejects(queue.result(await queue.add(-1)), { code: 'jobFailed', message: /negative/ });
  void ((handler: JobHandler<number, number>) => [
    queue.work((job) => handler(job).finally(() => {})),
    queue.work(() => {}),
    queue.work(async () => {}),
    // @ts-expect-error: the result must be a number
    queue.work(() => 'text'),
    // @ts-expect-error: the result must be a number
    queue.work(async () => 'text'),
  ]);
});

it('a job completes even if its handler returns something that JSON cannot hold', async () => {
  await using store = await open(':memory:');
  const circular: unknown[] = [];
  circular.push(circular);
  const results = [new Response(), circular, 1n, () => {}];
  const queue = store.queue<number>('ignored');
  await using _worker = queue.work(({ value }) => results[value]);
  for (const index of results.keys())
    await assert.rejects(queue.result(await queue.add(index)), { code: 'resultNotStored' });
});
