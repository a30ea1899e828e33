// Slow: the quick run omits this file.
/** The options that a job carries from its producer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forever, numbersBelow } from '../../../../../test/support/values.ts';
import { calm } from '../../../client/calm.fixture.ts';
import { withOwnDispatcher } from '../dispatch/placement.fixture.ts';

const QUIET = { onError: () => {} };

/** Returns the seconds from the first run of a job that always fails to each of its runs. */
const secondsOfRuns = ({ added = {}, worker = {}, producer = {} }, handler = () => assert.fail('no')) =>
  calm(async ({ store, connect }) => {
    const times = [];
    const id = await connect('producer').queue('q', producer).add(null, added);
    await using _worker = store.queue('q', worker).work(() => times.push(store.clock.now()) && handler(), QUIET);
    await assert.rejects(store.queue('q').result(id), { code: 'jobFailed' });
    return times.map((ms) => Math.round((ms - times[0]) / 1_000));
  });

test('attempts is taken from add(), then the worker, then the producer, then the default', async () => {
  const runs = async (options) => (await secondsOfRuns(options)).length;
  const [added, worker, producer] = [{ attempts: 7 }, { attempts: 3 }, { attempts: 1 }];
  assert.equal(await runs({ added, worker, producer }), 7);
  assert.equal(await runs({ worker, producer }), 3);
  assert.equal(await runs({ producer }), 1);
  assert.equal(await runs({}), 5);
});

test('each backoff option of the producer applies unless the worker sets it', async () => {
  const producer = { attempts: 4, backoffMs: 10_000, backoffMaxMs: 30_000 };
  assert.deepEqual(await secondsOfRuns({ producer }), [0, 10, 30, 60]);
  assert.deepEqual(await secondsOfRuns({ producer, worker: { backoffMs: 20_000 } }), [0, 20, 50, 80]);
  const jittered = await secondsOfRuns({ producer: { ...producer, backoffJitter: 1 } });
  assert.ok(jittered.at(-1) < 55, String(jittered));
});

test('timeoutMs is taken from add(), then the worker, then the producer', async () => {
  const timeout = async (options) => (await secondsOfRuns(options, forever))[1];
  const [added, worker] = [{ timeoutMs: 2_000 }, { timeoutMs: 4_000 }];
  const producer = { timeoutMs: 6_000, attempts: 2, backoffMs: 0 };
  assert.equal(await timeout({ added, worker, producer }), 2);
  assert.equal(await timeout({ worker, producer }), 4);
  assert.equal(await timeout({ producer }), 6);
});

test("a crash uses up the only attempt that a job's producer allows", () =>
  calm(async ({ store, connect }) => {
    const id = await store.queue('q', { attempts: 1 }).add(null);
    const crashing = connect('crashing');
    crashing.queue('q').work(forever, { ttlSeconds: 2 });
    await store.clock.wait(500);
    await crashing.close();
    await using _worker = store.queue('q').work(() => 'ran again', QUIET);
    await assert.rejects(store.queue('q').result(id), { code: 'jobFailed' });
  }));

test('a job stores no options that were not explicitly set', () =>
  calm(async ({ store }) => {
    await store.queue('q').add(null);
    const [{ valueText }] = await Array.fromAsync(store.range({ prefix: 'queue/q/waiting/' }));
    assert.doesNotMatch(valueText, /producer|attemptsMax/);
  }));

const PLACEMENTS = { 'one dispatcher': (store) => store, 'a dispatcher for each worker': withOwnDispatcher };

for (const [placement, place] of Object.entries(PLACEMENTS)) {
  /** Starts three workers. Returns the values of the jobs that start, and when. */
  const startWorkers = ({ store, connect }, options = {}, handler = () => {}) => {
    const starts = [];
    for (const index of numbersBelow(3)) {
      const queue = place(connect(`worker-${index}`)).queue('q', options);
      queue.work(({ value }) => starts.push({ value, atMs: store.clock.now() }) && handler(), { concurrency: 10 });
    }
    return starts;
  };
  const fill = (queue, count, job = {}) => queue.addMany(numbersBelow(count).map((value) => ({ value, ...job })));

  test(`a producer's rate limit holds, and its jobs start in order, with ${placement}`, () =>
    calm(async (world) => {
      await fill(world.store.queue('q', { rateLimit: { limit: 3, windowMs: 2_000 } }), 300);
      const starts = startWorkers(world);
      await world.store.clock.wait(7_500);
      assert.equal(starts.length, 12);
      for (const [index, { atMs }] of starts.slice(3).entries()) assert.ok(atMs - starts[index].atMs >= 2_000);
      assert.ok(Math.max(...starts.map(({ value }) => value)) < 30, 'a job has started far out of order');
    }));

  test(`a worker's rate limit overrides the producer's, with ${placement}`, () =>
    calm(async (world) => {
      await fill(world.store.queue('q', { rateLimit: { limit: 1, windowMs: 60_000 } }), 20);
      const starts = startWorkers(world, { rateLimit: { limit: 10, windowMs: 60_000 } });
      await world.store.clock.wait(5_000);
      assert.equal(starts.length, 10);
    }));

  test(`rate-limited jobs do not block jobs with a different limit or none, with ${placement}`, () =>
    calm(async (world) => {
      const starts = startWorkers(world);
      await fill(world.store.queue('q', { rateLimit: { limit: 1, windowMs: 3_600_000 } }), 20, { value: 'hourly' });
      await fill(world.store.queue('q', { rateLimit: { limit: 5, windowMs: 1_000 } }), 10, { value: 'quick' });
      await fill(world.store.queue('q'), 200, { value: 'unlimited' });
      await world.store.clock.wait(5_000);
      const counts = Object.entries(Object.groupBy(starts, ({ value }) => value)).map(([kind, all]) => [
        kind,
        all.length,
      ]);
      assert.deepEqual(Object.fromEntries(counts), { hourly: 1, quick: 10, unlimited: 200 });
    }));

  test(`a job without groupConcurrency waits for all earlier jobs of its group, even those with one, with ${placement}`, () =>
    calm(async (world) => {
      await fill(world.store.queue('q', { groupConcurrency: 3 }), 2, { group: 'g' });
      await world.store.queue('q').add('alone', { group: 'g' });
      const starts = startWorkers(world, {}, () => world.store.clock.wait(1_000));
      await world.store.clock.wait(3_000);
      const [, second, last] = starts;
      assert.ok(last.value === 'alone' && last.atMs - second.atMs >= 1_000, JSON.stringify(starts));
    }));

  for (const [options, expected] of [
    [{}, 12],
    [{ groupConcurrency: 2 }, 2],
  ]) {
    test(`a producer's groupConcurrency of 12 runs ${expected} jobs for ${JSON.stringify(options)}, with ${placement}`, () =>
      calm(async (world) => {
        const starts = startWorkers(world, options, forever);
        await fill(world.store.queue('q', { groupConcurrency: 12 }), 20, { group: 'g' });
        await world.store.clock.wait(2_000);
        const values = starts.map(({ value }) => value).sort((a, b) => a - b);
        assert.deepEqual(values, numbersBelow(expected));
      }));
  }
}
