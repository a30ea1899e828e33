/** Claims that rely on the keys cached by the watch, without a read. `idle-workers.test.ts` has their exact cost. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numbersBelow } from '../../../../../test/support/values.ts';
import { calm } from '../../../client/calm.fixture.ts';
import { withOwnDispatcher } from './placement.fixture.ts';

const LAG_MS = 200;

/** Starts an idle worker whose watches take `lagMs` for each event. Resolves with the values of the jobs that it starts. */
async function startWorker(t, { store, connect }, { lagMs = LAG_MS, options = {}, concurrency = 1, run } = {}) {
  const [own, seen] = [withOwnDispatcher(connect('worker')), []];
  const watch = own.watch.bind(own);
  t.mock.method(own, 'watch', async function* (keys, watchOptions) {
    for await (const change of watch(keys, watchOptions)) yield own.clock.wait(lagMs).then(() => change);
  });
  own.queue('q', options).work((job) => seen.push(job.value) && run?.(job), { concurrency, ttlSeconds: 600 });
  await store.clock.wait(1_000);
  return { seen, commits: t.mock.method(own, 'commit').mock };
}

/** Events that happen after an ordinary job is added, and before the watch delivers them. */
const UNSEEN = {
  'a job of a higher priority': [(queue) => queue.add('urgent', { priority: 1 }), ['urgent', 'ordinary']],
  'a job that becomes due': [(queue) => queue.add('due', { delayMs: 10 }), ['due', 'ordinary']],
  'a pause': [(queue) => queue.pause(), []],
  'a cancellation': [(queue) => queue.cancel('ordinary'), []],
};

for (const [what, [act, expected]] of Object.entries(UNSEEN)) {
  test(`a claim based on the watch cache respects ${what} that the watch has not delivered yet`, (t) =>
    calm(async (world) => {
      const { seen, commits } = await startWorker(t, world);
      const queue = world.store.queue('q');
      await queue.add('ordinary', { id: 'ordinary' });
      await act(queue);
      await world.store.clock.wait(10 * LAG_MS);
      assert.deepEqual(seen, expected);
      const results = await Promise.all(commits.calls.map(({ result }) => result));
      const lost = results.filter(({ results }) => results.at(-1).succeeded === false);
      assert.equal(lost.length, 1, 'the worker reads after a lost claim');
    }));
}

test('a negative-priority job starts after a grouped job that the watch has not delivered yet', (t) =>
  calm(async (world) => {
    const { seen } = await startWorker(t, world);
    await world.store.queue('q').add('low', { priority: -1 });
    await world.store.queue('q').add('grouped', { group: 'g' });
    await world.store.clock.wait(20 * LAG_MS);
    assert.deepEqual(seen, ['grouped', 'low']);
  }));

test("an urgent debounced job goes first, even before the watch delivers its predecessor's completion", (t) =>
  calm(async (world) => {
    const [queue, released] = [world.store.queue('q'), Promise.withResolvers()];
    const { seen } = await startWorker(t, world, { run: (job) => released.promise.then(() => job.done()) });
    const urgent = { debounceKey: 'key', priority: 1 };
    await queue.add('predecessor', urgent);
    await world.store.clock.wait(10 * LAG_MS);
    await queue.add('ordinary');
    await queue.add('successor', urgent);
    await world.store.clock.wait(10 * LAG_MS);
    released.resolve();
    await world.store.clock.wait(20 * LAG_MS);
    assert.deepEqual(seen, ['predecessor', 'successor', 'ordinary']);
  }));

test('jobs added in one transaction start by priority, however slowly their watch events arrive', (t) =>
  calm(async (world) => {
    const { seen, commits } = await startWorker(t, world);
    await world.store.queue('q').addMany(numbersBelow(4).map((value) => ({ value, priority: value })));
    await world.store.clock.wait(20 * LAG_MS);
    assert.deepEqual(seen, [3, 2, 1, 0]);
    assert.equal(commits.callCount(), 5, 'each completion but the last carries the next claim');
  }));

test('jobs added in one transaction are claimed together from the watch cache', (t) =>
  calm(async (world) => {
    const { seen, commits } = await startWorker(t, world, { lagMs: 0, concurrency: 10 });
    await world.store.queue('q').addMany(numbersBelow(10).map((value) => ({ value })));
    await world.store.clock.wait(500);
    assert.deepEqual(seen, numbersBelow(10));
    assert.equal(commits.callCount(), 2);
  }));

test('a delayed job in the watch cache goes first once it is due', () =>
  calm(async (world) => {
    const [queue, own, seen] = [world.store.queue('q'), world.connect('worker'), []];
    own.queue('q').work(({ value }) => seen.push(value) && own.clock.wait(300));
    await own.clock.wait(500);
    await queue.add('running');
    await queue.addMany([{ value: 'due', delayMs: 100 }, { value: 'ordinary' }]);
    await own.clock.wait(2_000);
    assert.deepEqual(seen, ['running', 'due', 'ordinary']);
  }));

test('claims from the watch cache of a quiet queue obey its rate limit', (t) =>
  calm(async (world) => {
    const { seen } = await startWorker(t, world, { lagMs: 0, options: { rateLimit: { limit: 2, windowMs: 5_000 } } });
    for (const value of numbersBelow(4))
      await Promise.all([world.store.queue('q').add(value), world.store.clock.wait(300)]);
    assert.deepEqual(seen, [0, 1]);
  }));
