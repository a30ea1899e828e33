/** Runs the guide's recipe for the end of a batch of jobs, as the page shows it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NonRetryableError } from '../../src/exports/coterie.ts';
import { simulate } from '../../src/exports/testing.ts';
import { calm } from '../../src/store/client/calm.fixture.ts';
import { collectWarnings } from '../../src/store/client/kv/warnings.fixture.ts';
import { seedCount } from '../support/seeds.ts';
import { forever, numbersBelow } from '../support/values.ts';
import { exampleWith } from './fan-out.ts';

const AsyncFunction = (async () => {}).constructor;
const [definitions] = exampleWith('countDown', 'docs/guide/jobs.md').split('const resizing =');
const recipeOn = AsyncFunction('store', `${definitions}; return { photos, albums, startBatch, countDown };`);

const valuesIn = (queue, state) => Array.fromAsync(queue.list(state), ({ value }) => value);

async function startWorkers(store, resize, options = {}) {
  const { countDown } = await recipeOn(store);
  const handler = async (job) => {
    await resize(job.value.file);
    await countDown(job);
  };
  return [store.queue('photos', { attempts: 2 }).work(handler, options), store.queue('bad-photos').work(countDown)];
}

async function untilIdle(store) {
  const unfinished = async (name) => {
    const { waiting, delayed, active } = await store.queue(name).counts();
    return waiting + delayed + active;
  };
  while ((await unfinished('photos')) + (await unfinished('bad-photos')) > 0) await store.clock.wait(1_000);
}

async function assertEnded(store, albums) {
  assert.deepEqual((await valuesIn(store.queue('albums'), 'waiting')).sort(), albums);
  for (const prefix of ['pending/', 'remaining/']) assert.equal(await store.count({ prefix }), 0);
}

test('each batch ends once, although its jobs throw for good or crash their workers', async (t) => {
  collectWarnings(t);
  const options = { members: 1, shrink: false, seed: 1, seeds: seedCount(2, 20), faults: [] };
  await simulate(options, async ({ store, run, simulation }) => {
    const { photos, startBatch } = await recipeOn(store);
    await startBatch('empty', new Set());
    await startBatch('good', new Set(numbersBelow(20).map(String)));
    await startBatch('mixed', new Set(['fine', 'throws', 'crashes']));
    for (const machine of ['one', 'two']) {
      const resize = (file) => {
        if (file === 'throws') throw new Error('damaged');
        if (file !== 'crashes') return null;
        simulation.after(1, () => simulation.crash(machine));
        simulation.after(1_000, () => simulation.restart(machine));
        return forever();
      };
      void run(machine, (own) => startWorkers(own, resize, { concurrency: 4 }).then(forever));
    }
    await untilIdle(store);
    await assertEnded(store, ['empty', 'good', 'mixed']);
    assert.deepEqual((await valuesIn(photos, 'failed')).map(({ file }) => file).sort(), ['crashes', 'throws']);
  });
});

test('a failed job that is retried is not counted again', (t) =>
  calm(async ({ store }) => {
    collectWarnings(t);
    const { photos, albums, startBatch } = await recipeOn(store);
    await startBatch('rome', new Set(['bad', 'slow']));
    const slow = Promise.withResolvers();
    let isRepaired = false;
    const resize = (file) => {
      if (file === 'bad' && !isRepaired) throw new NonRetryableError('damaged');
      return file === 'slow' && slow.promise;
    };
    const workers = await startWorkers(store, resize, { concurrency: 2 });
    for (const isLastRetry of [false, true]) {
      await store.clock.wait(5_000);
      isRepaired = isLastRetry;
      assert.equal(await photos.retry(), 1);
    }
    await store.clock.wait(5_000);
    assert.deepEqual(await valuesIn(albums, 'waiting'), []);
    slow.resolve();
    await untilIdle(store);
    await assertEnded(store, ['rome']);
    await Promise.all(workers.map((worker) => worker.close()));
  }));
