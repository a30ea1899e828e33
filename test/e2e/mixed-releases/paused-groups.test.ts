/** Pausing a job group while workers and producers of 0.10 run, which do not support that feature. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '../../../src/exports/coterie.ts';
import { unpackRelease } from '../../releases/archives.ts';
import { TestCluster } from '../../support/servers/cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

const EMPTY = { waiting: 0, delayed: 0, active: 0, failed: 0 };
const group = 'a/ü:1';

test('paused job groups with a client of 0.10', async (t) => {
  const release = await unpackRelease('822f9756');
  const cluster = await TestCluster.start(1);
  t.after(() => cluster.close());
  await using old = release.connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });
  await using store = connect(cluster.endpoints, { timeoutMs: PATIENCE_MS });

  await t.test('pausing a group is refused while a worker of 0.10 is registered', async () => {
    const queue = store.queue('refused');
    const worker = old.queue('refused').work(() => {});
    await queue.result(await queue.add(1));
    await assert.rejects(queue.pause({ group }), { code: 'conditionFailed', message: /release 0\.10 or earlier/ });
    assert.equal(await queue.isPaused({ group }), false);
    await worker.close();
    await queue.pause({ group });
  });

  for (const addsDuringPause of [false, true]) {
    const adding = addsDuringPause ? 'with' : 'without';
    await t.test(`an old worker that starts during a pause runs each job once, ${adding} new jobs`, async () => {
      const name = `late-${adding}`;
      const [ours, theirs] = [store.queue(name), old.queue(name)];
      const ids = await theirs.addMany([1, 2, 3].map((value) => ({ value, group })));
      const pausing = ours.work(async (job) => {
        await ours.pause({ group });
        await job.release();
      });
      const hasReturned = async () =>
        ((await ours.isPaused({ group })) &&
          (await store.count({ prefix: `queue/${name}/x/blocked/` })) === ids.length) ||
        undefined;
      await until(hasReturned, () => 'the first job to return to its group');
      await pausing.close();
      assert.deepEqual(await theirs.counts(), { ...EMPTY, waiting: 3 });
      assert.partialDeepStrictEqual(await theirs.get(ids[0]), { state: 'waiting', value: 1, group });

      const started = [];
      const worker = theirs.work(({ value }) => void started.push(value));
      t.after(() => worker.close());
      if (addsDuringPause) await theirs.result(await theirs.add(4, { group }));
      await ours.resume({ group });
      await ours.result(ids[2]);
      await worker.close();
      assert.deepEqual([started, await ours.counts()], [addsDuringPause ? [1, 2, 3, 4] : [1, 2, 3], EMPTY]);
    });
  }
});
