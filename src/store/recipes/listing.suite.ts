import assert from 'node:assert/strict';
import { it } from 'node:test';
import { op, type Run, type Store } from '../../exports/coterie.ts';

const NEW_YEAR_2199 = '0 0 0 1 1 * 2199';

/** The tests of `queues`, `crons`, `triggerCron` and `removeCron`. Part of `recipesSuite`. */
export function listingTests(stores: () => readonly [Store, Store]): void {
  it('queues are listed by name, even with unusual names or unrelated keys among them', async () => {
    const [store, other] = stores();
    const names = ['listed', 'listed "é"\n', 'listed%2F', 'listed-a', 'listed/a', 'listed0'];
    await Promise.all(names.map((name) => store.queue(name).add(1)));
    const big = store.queue('listed');
    for (const delayMs of [0, 3_600_000]) {
      await store.commit({ success: Array.from({ length: 25 }, (_, index) => big.adds(index, { delayMs })) });
    }
    await big.pause();
    const foreign = ['listed-flat', 'listed%zz/body/1', 'listed a/body/1', 'listed-b/config', 'listed-c/waiting/1'];
    await store.commit({ success: foreign.map((key) => op.put(`queue/${key}`, 'mine')) });
    const found = await other.queues({ prefix: 'listed' });
    assert.deepEqual(
      found.map(({ name }) => name),
      names,
    );
    const [{ oldestWaitingMs, oldestDueMs, ...first } = assert.fail()] = found;
    const counts = { waiting: 26, delayed: 25, active: 0, failed: 0 };
    assert.deepEqual(first, { name: 'listed', counts, isPaused: true, lastFailedAt: null, workers: 0 });
    assert.deepEqual([typeof oldestWaitingMs, typeof oldestDueMs], ['number', 'number']);
    assert.equal((await other.queues({ prefix: 'listed', limit: 2 })).length, 2);
    await store.delete({ prefix: 'queue/listed' });
  });

  it('a cron is listed, triggered, and removed once no process runs it', async () => {
    const [store, other] = stores();
    const name = 'admin/report';
    const status = async () => (await other.crons({ prefix: name }))[0];
    const ran = Promise.withResolvers<Run>();
    await assert.rejects(other.triggerCron(name), { code: 'cronNotFound' });
    await store.put('cron/admin%2Freport/notes', 'mine');
    assert.equal(await status(), undefined);

    const worker = await store.cron(name, NEW_YEAR_2199, async (run) => ran.resolve(run), { timeZone: 'Asia/Tokyo' });
    const nextRun = new Date('2198-12-31T15:00:00Z');
    const idle = { name, pattern: NEW_YEAR_2199, timeZone: 'Asia/Tokyo', nextRun, isRunning: false };
    assert.deepEqual(await status(), { ...idle, lastRun: null, instances: 1 });
    await assert.rejects(other.removeCron(name), { code: 'cronInUse' });

    await other.triggerCron(name);
    const { at } = await ran.promise;
    await worker.close();
    const { lastRun, ...rest } = (await status()) ?? assert.fail();
    assert.deepEqual(rest, { ...idle, instances: 0 });
    assert.deepEqual(
      [lastRun?.at, lastRun?.outcome, lastRun?.error, lastRun?.isTriggered],
      [at, 'completed', null, true],
    );

    await assert.rejects(other.triggerCron(name), { code: 'cronNoInstance' });
    assert.deepEqual([await other.removeCron(name), await other.removeCron(name)], [true, false]);
    assert.equal((await store.delete({ prefix: 'cron/admin%2Freport/' })).deleted, 1, 'only the foreign key is left');
  });
}
