// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { open, type Run, type Store } from '../../../exports/coterie.ts';
import { simulate } from '../../../exports/testing.ts';

const EVERY_TEN_SECONDS = '*/10 * * * * *';
const status = async (store: Store) => (await store.crons())[0] ?? assert.fail('no cron is listed');

for (const instances of [1, 2]) {
  test(`with ${instances} instances, each triggered run executes once, without overlap or a change to the schedule`, async () => {
    await simulate({ seed: 1, faults: [] }, async ({ store, connect }) => {
      const { clock } = store;
      await clock.wait(11_000 - (clock.date().getTime() % 10_000));
      const runs: number[] = [];
      let running = 0;
      const work = async ({ at }: Run): Promise<void> => {
        running += 1;
        runs.push(running === 1 ? at.getTime() : Number.NaN);
        await clock.wait(2_000);
        running -= 1;
      };
      const start = (index: number) => connect(`m${index}`).cron('c', EVERY_TEN_SECONDS, work);
      const workers = await Promise.all([0, 1].slice(0, instances).map(start));
      const dueMs = (await status(store)).nextRun?.getTime() ?? assert.fail();
      const waitUntil = (afterDueMs: number) => clock.wait(dueMs + afterDueMs - clock.date().getTime());

      await waitUntil(-1_500);
      await store.triggerCron('c'); // still running at the due time
      await waitUntil(10_500);
      const during = await status(store);
      assert.deepEqual([during.isRunning, during.nextRun?.getTime()], [true, dueMs + 20_000]);
      await Promise.all([store.triggerCron('c'), store.triggerCron('c')]); // during a scheduled run
      await waitUntil(25_000);
      for (const worker of workers) await worker.close();
      const kinds = runs.map((atMs) => (Number.isNaN(atMs) ? 'overlap' : atMs % 10_000 ? 'trigger' : atMs - dueMs));
      assert.deepEqual(kinds, ['trigger', 0, 10_000, 'trigger', 'trigger', 20_000]);
    });
  });
}

test('a triggered run whose instance dies is run again by an instance with another pattern', async () => {
  await simulate({ seed: 1, faults: [] }, async ({ store, connect, simulation }) => {
    const [begun, again] = [Promise.withResolvers<Run>(), Promise.withResolvers<Run>()];
    await connect('old').cron('c', '0 3 1 1 *', (run) => new Promise(() => begun.resolve(run)), { ttlSeconds: 2 });
    await store.triggerCron('c');
    const { at } = await begun.promise;
    simulation.pause('old');
    await using _new = await store.cron('c', '0 4 1 1 *', async (run) => again.resolve(run));
    const run = await again.promise;
    assert.deepEqual([run.at, run.attempt], [at, 2]);
    assert.equal((await status(store)).pattern, '0 4 1 1 *');
  });
});

test('lastRun reports a failure with a truncated message, and a missed starting deadline', async () => {
  await simulate({ seed: 1, faults: [] }, async ({ store }) => {
    const failed = Promise.withResolvers<unknown>();
    const fail = () => Promise.reject(new Error('x'.repeat(100_000)));
    const worker = await store.cron('c', EVERY_TEN_SECONDS, fail, { onError: failed.resolve });
    await failed.promise;
    await worker.close();
    const { lastRun, nextRun } = await status(store);
    assert.deepEqual([lastRun?.outcome, lastRun?.error?.length, lastRun?.attempt], ['failed', 1_000, 1]);
    assert.equal(Number(nextRun) - Number(lastRun?.at), 10_000);
    await store.removeCron('c');
    assert.equal(await store.count({ prefix: 'cron/' }), 0);

    await (await store.cron('c', EVERY_TEN_SECONDS, fail)).close();
    await store.clock.wait(Number((await status(store)).nextRun) + 3_000 - store.clock.date().getTime());
    await using _late = await store.cron('c', EVERY_TEN_SECONDS, fail, { startingDeadlineSeconds: 1 });
    await store.clock.wait(1_000);
    assert.equal((await status(store)).lastRun?.outcome, 'skipped');
  });
});

test('bad names and options are refused', async () => {
  await using store = await open(':memory:');
  const calls = [
    () => store.triggerCron(''),
    () => store.removeCron(''),
    () => store.crons({ limit: -1 }),
    () => store.queues({ prefix: '\ud800' }),
  ];
  for (const call of calls) await assert.rejects(call, { code: 'invalidArgument' });
  await assert.rejects(store.queues({ signal: AbortSignal.abort() }), { name: 'AbortError' });
});
