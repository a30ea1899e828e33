// Slow: the quick run omits this file.
/** The order and the cost of claims. test/service-levels has the cost with up to 50 workers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forever, numbersBelow } from '../../../../../test/support/values.ts';
import { open } from '../../../../exports/coterie.ts';
import { calm } from '../../../client/calm.fixture.ts';

const closeAll = (workers) => Promise.all(workers.map((worker) => worker.close({ timeoutMs: 0 })));

for (const options of [{}, { group: 'g' }, { delayMs: 100 }]) {
  test(`a job with ${JSON.stringify(options)} costs the same with 1 and 12 idle workers`, (t) =>
    calm(async ({ store, connect }) => {
      const requests = async (count) => {
        const own = connect(`w${count}`);
        const workers = numbersBelow(count).map(() => own.queue(`q${count}`).work(() => {}));
        await store.clock.wait(1_000);
        const commit = t.mock.method(own, 'commit');
        for (const value of numbersBelow(10))
          await store
            .queue(`q${count}`)
            .add(value, options)
            .then(() => store.clock.wait(300));
        const sent = commit.mock.callCount();
        await closeAll(workers);
        return sent;
      };
      const [one, twelve] = [await requests(1), await requests(12)];
      assert.ok(twelve <= 1.2 * one, `${one} and ${twelve}`);
    }));

  test(`workers without a free slot delay a job with ${JSON.stringify(options)} only briefly`, () =>
    calm(async ({ store }) => {
      const queue = store.queue('q');
      const workers = numbersBelow(8).map(() => queue.work(({ value }) => value ?? forever()));
      await queue.addMany(numbersBelow(7).map(() => ({ value: null })));
      await store.clock.wait(1_000);
      for (const value of numbersBelow(8)) {
        const id = await queue.add(value, options);
        await store.clock.wait(500);
        assert.equal((await queue.get(id)).state, 'completed');
      }
      await closeAll(workers);
    }));
}

test('a worker without a free slot delays no job under fake timers', { timeout: 60_000 }, async (t) => {
  t.mock.timers.enable();
  await using store = await open(':memory:');
  const queue = store.queue('q');
  const { promise: held, resolve } = Promise.withResolvers();
  const workers = numbersBelow(2).map(() => queue.work(({ value }) => value ?? held));
  await queue.add(null);
  for (const value of numbersBelow(20)) assert.equal(await queue.result(await queue.add(value)), value);
  resolve();
  await Promise.all(workers.map((worker) => worker.close()));
});

test('each backlog job costs about one request, and new urgent or due jobs still go first', (t) =>
  calm(async ({ store, connect }) => {
    const [queue, own] = [store.queue('q'), connect('worker')];
    const ids = await queue.addMany(numbersBelow(60).map((value) => ({ value })));
    const commit = t.mock.method(own, 'commit');
    const seen = [];
    await using _worker = own.queue('q').work(async ({ value }) => {
      seen.push(value);
      if (value === 1) await queue.add('urgent', { priority: 1 });
      if (value === 3) await queue.add('due', { delayMs: 1 }).then(() => store.clock.wait(50));
    });
    await queue.result(ids.at(-1));
    assert.deepEqual(seen.slice(0, 7), [0, 1, 'urgent', 2, 3, 'due', 4]);
    assert.ok(commit.mock.callCount() < 85, `${commit.mock.callCount()} requests`);
  }));

test('jobs that keep calling retryAfter do not starve a waiting job', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q');
    const ids = await queue.addMany([true, true, true, false].map((value) => ({ value })));
    await using _worker = queue.work((job) => job.value && store.clock.wait(50).then(() => job.retryAfter(10)));
    await store.clock.wait(1_000);
    assert.equal((await queue.get(ids[3])).state, 'completed');
  }));

test('the jobs of a group with several slots are claimed in order, by workers whose clocks differ', (t) =>
  calm(async ({ store, connect }) => {
    const tokens = [];
    const workers = numbersBelow(5).map((index) => {
      const own = connect(`worker-${index}`);
      t.mock.method(own.clock, 'date', () => new Date(store.clock.date().getTime() - index * 60_000));
      const handler = ({ value, token }) => {
        tokens[value] = token;
        return own.clock.wait(30 * own.clock.random());
      };
      return own.queue('q', { groupConcurrency: 8 }).work(handler);
    });
    await store.clock.wait(500);
    await store.queue('q').addMany(numbersBelow(80).map((value) => ({ value, group: 'g' })));
    await store.clock.wait(5_000);
    assert.equal(tokens.filter(Boolean).length, 80);
    assert.deepEqual(
      tokens,
      tokens.toSorted((a, b) => a - b),
    );
    await closeAll(workers);
  }));

/** Adds jobs at a fixed rate, and returns the longest time that one of them waited to start. */
async function longestWaitMs({ store, connect }, { workers, concurrency, runMs, intervalMs, jobs, options }) {
  const waitsMs = [];
  const handler = ({ value }) => waitsMs.push(store.clock.now() - value) && store.clock.wait(runMs);
  const started = numbersBelow(workers).map((index) =>
    connect(`w${index}`).queue('q', options).work(handler, { concurrency }),
  );
  await store.clock.wait(1_000);
  for (const job of jobs) {
    void store.queue('q').add(store.clock.now(), job);
    await store.clock.wait(intervalMs);
  }
  await store.clock.wait(5_000);
  await closeAll(started);
  assert.equal(waitsMs.length, jobs.length);
  return Math.max(...waitsMs);
}

test('under a generous rate limit, jobs start within 400 ms although more and more workers are busy', () =>
  calm(async (world) => {
    const options = { rateLimit: { limit: 1_000, windowMs: 1_000 } };
    const load = { workers: 16, concurrency: 1, runMs: 1_000, intervalMs: 10, jobs: Array(14).fill({}), options };
    const waitMs = await longestWaitMs(world, load);
    assert.ok(waitMs < 400, `${waitMs} ms`);
  }));

test('a stream of urgent jobs does not delay another job while workers are idle', () =>
  calm(async (world) => {
    const jobs = numbersBelow(500).map((index) => ({ priority: index === 30 ? 0 : 5 }));
    const waitMs = await longestWaitMs(world, { workers: 8, concurrency: 100, runMs: 0, intervalMs: 1, jobs });
    assert.ok(waitMs < 200, `${waitMs} ms`);
  }));

test('after a queue resumes, the only free worker of four takes all jobs in priority order', () =>
  calm(async ({ store }) => {
    const [queue, seen] = [store.queue('q'), []];
    const workers = numbersBelow(4).map(() =>
      queue.work(({ value }) => (value === null ? forever() : seen.push(value))),
    );
    await queue.addMany(numbersBelow(3).map(() => ({ value: null })));
    for (const _round of numbersBelow(5)) {
      await store.clock.wait(1_000);
      await queue.pause();
      for (const priority of numbersBelow(6)) await queue.add(priority, { priority });
      await queue.resume();
      await store.clock.wait(1_000);
      assert.deepEqual(seen.splice(0), numbersBelow(6).toReversed());
    }
    await closeAll(workers);
  }));

test('workers under a rate limit take a backlog in order, without reading all of it', (t) =>
  calm(async ({ store, connect }) => {
    const [own, tokens] = [connect('worker'), []];
    const commit = t.mock.method(own, 'commit');
    const handler = ({ value, token }) => {
      tokens[value] = token;
      return own.clock.wait(200);
    };
    const workers = numbersBelow(10).map(() =>
      own.queue('q', { rateLimit: { limit: 20, windowMs: 1_000 } }).work(handler),
    );
    await store.queue('q').addMany(numbersBelow(500).map((value) => ({ value })));
    await store.clock.wait(2_500);
    await closeAll(workers);
    assert.ok(tokens.length >= 40);
    assert.deepEqual(
      tokens,
      tokens.toSorted((a, b) => a - b),
    );
    const limits = commit.mock.calls.flatMap(({ arguments: [{ success }] }) => success.map(({ limit = 0 }) => limit));
    assert.ok(Math.max(...limits) <= 200, `a read of ${Math.max(...limits)} keys`);
  }));

test('under fake timers, three competing workers finish a backlog although one handler hangs', {
  timeout: 60_000,
}, async (t) => {
  t.mock.timers.enable();
  await using store = await open(':memory:');
  const queue = store.queue('q');
  const { promise: held, resolve } = Promise.withResolvers();
  const workers = numbersBelow(3).map(() => queue.work(({ value }) => value || held));
  await queue.result(await queue.add(1));
  const [, ...ids] = await queue.addMany(numbersBelow(40).map((value) => ({ value })));
  assert.deepEqual(await Promise.all(ids.map((id) => queue.result(id))), numbersBelow(40).slice(1));
  resolve();
  await Promise.all(workers.map((worker) => worker.close()));
});
