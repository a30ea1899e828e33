/** The idle workers of one dispatcher. */
import assert from 'node:assert/strict';
import { AsyncLocalStorage } from 'node:async_hooks';
import { test } from 'node:test';
import { forever, numbersBelow } from '../../../../../test/support/values.ts';
import { calm } from '../../../client/calm.fixture.ts';
import { JobKeys } from '../records/job-keys.ts';
import { withOwnDispatcher } from './placement.fixture.ts';
import { QueueReader } from './queue-reader.ts';

const JOBS = 10;

const closeAll = (workers) => Promise.all(workers.map((worker) => worker.close({ timeoutMs: 0 })));
const isWrite = ({ type, success = [] }) => type === 'put' || type === 'delete' || success.some(isWrite);

for (const count of [1, 50]) {
  test(`a job on a quiet queue costs an exact number of reads and writes with ${count} idle workers`, (t) =>
    calm(async ({ store, connect }) => {
      const own = withOwnDispatcher(connect('workers'));
      const watch = t.mock.method(own, 'watch');
      const workers = numbersBelow(count).map(() => own.queue('q').work(() => {}, { ttlSeconds: 600 }));
      await store.clock.wait(1_000);
      const commit = t.mock.method(own, 'commit');
      const parse = t.mock.method(JobKeys.prototype, 'identify');
      const look = t.mock.method(QueueReader.prototype, 'read');
      for (const value of numbersBelow(JOBS)) await Promise.all([store.queue('q').add(value), store.clock.wait(300)]);
      const writes = commit.mock.calls.filter(({ arguments: [txn] }) => isWrite(txn)).length;
      const cost = {
        watches: watch.mock.callCount(),
        reads: (commit.mock.callCount() - writes) / JOBS,
        writes: writes / JOBS,
        parsedEvents: parse.mock.callCount() / JOBS,
        looks: look.mock.callCount() / JOBS,
      };
      assert.deepEqual(cost, { watches: 3, reads: 0, writes: 2, parsedEvents: 1, looks: 1 });
      await closeAll(workers);
    }));
}

/** Ways to start a worker that stays registered but takes no more jobs. Its first job never ends. */
const UNAVAILABLE = {
  full: ({ own }) => ({ worker: own.queue('q').work(forever) }),
  closing: ({ own }) => {
    const worker = own.queue('q').work(forever, { concurrency: 100 });
    return { worker, stop: () => void worker.close() };
  },
  'cut off': ({ connect }, t, index) => {
    const other = withOwnDispatcher(connect(`other-${index}`));
    const worker = other.queue('q').work(forever, { ttlSeconds: 600 });
    return { worker, stop: () => t.mock.method(other, 'commit', forever) };
  },
};

for (const [what, start] of Object.entries(UNAVAILABLE)) {
  test(`idle workers take the jobs that would go to workers that are ${what}`, (t) =>
    calm(async ({ store, connect }) => {
      const [queue, own] = [store.queue('q'), withOwnDispatcher(connect('workers'))];
      const workers = [];
      for (const index of numbersBelow(6)) {
        const { worker, stop } = start({ own, connect }, t, index);
        workers.push(worker);
        await Promise.all([queue.add(null), store.clock.wait(500)]);
        stop?.();
      }
      workers.push(...numbersBelow(2).map(() => own.queue('q').work(() => {})));
      await store.clock.wait(500);
      for (const value of numbersBelow(JOBS)) {
        const id = await queue.add(value);
        await store.clock.wait(300);
        assert.equal((await queue.get(id)).state, 'completed');
      }
      await closeAll(workers);
    }));
}

test('a worker that is started while the queue is paused takes its jobs when the queue resumes', () =>
  calm(async ({ store }) => {
    const [queue, seen] = [store.queue('q'), []];
    const first = queue.work(() => {});
    await queue.pause();
    await queue.addMany([{ value: 'waiting' }, { value: 'delayed', delayMs: 2_000 }]);
    await store.clock.wait(500);
    await using _second = queue.work(({ value }) => seen.push(value));
    await store.clock.wait(500);
    await first.close();
    assert.deepEqual(seen, []);
    await queue.resume();
    await store.clock.wait(100);
    assert.deepEqual(seen, ['waiting']);
    await store.clock.wait(1_000);
    assert.deepEqual(seen, ['waiting', 'delayed']);
  }));

test("a worker's lost lease restarts the watches, which may have stopped delivering events", (t) =>
  calm(async ({ store, connect }) => {
    const [queue, own] = [store.queue('q'), withOwnDispatcher(connect('workers'))];
    // As when the store is replaced by one with a lower revision: the open watches get neither events nor an error.
    const silent = async function* (_keys, { signal }) {
      yield* await own.clock.wait(3_600_000, signal).catch(() => []);
    };
    t.mock.method(own, 'watch', silent, { times: 3 });
    const leases = t.mock.method(own, 'lease').mock;
    const workers = numbersBelow(2).map(() => own.queue('q').work(() => {}));
    await store.clock.wait(500);
    for (const { result: lease } of leases.calls) await Promise.all([(await lease).close(), store.clock.wait(500)]);
    const id = await queue.add(null);
    await store.clock.wait(300);
    assert.equal((await queue.get(id)).state, 'completed');
    await closeAll(workers);
  }));

test("a handler runs in its own worker's async context, not that of the worker that started the watch", () =>
  calm(async ({ store }) => {
    const [queue, context, seen] = [store.queue('q'), new AsyncLocalStorage(), new Set()];
    const start = (name) => context.run(name, () => queue.work(() => seen.add(`${name} in ${context.getStore()}`)));
    const workers = ['first', 'second'].map(start);
    for (const value of numbersBelow(JOBS)) await store.clock.wait(300).then(() => queue.add(value));
    assert.deepEqual([...seen].sort(), ['first in first', 'second in second']);
    await closeAll(workers);
  }));

test('a cancellation reaches its own worker at once, and no other', () =>
  calm(async ({ store }) => {
    const [queue, signals] = [store.queue('q'), new Map()];
    const workers = numbersBelow(3).map(() => queue.work(({ id, signal }) => signals.set(id, signal) && forever()));
    const ids = await queue.addMany(numbersBelow(3).map((value) => ({ value })));
    await store.clock.wait(500);
    await queue.cancel(ids[1]);
    await store.clock.wait(50);
    assert.deepEqual(
      ids.map((id) => signals.get(id).aborted),
      [false, true, false],
    );
    assert.equal(await store.count({ prefix: 'queue/q/cancels/' }), 0);
    await closeAll(workers);
  }));

test('closed workers leave no watch and no timer', (t) =>
  calm(async ({ store, connect }) => {
    const own = withOwnDispatcher(connect('workers'));
    const watch = t.mock.method(own, 'watch');
    const timers = new Set();
    const after = own.clock.after.bind(own.clock);
    t.mock.method(own.clock, 'after', (ms, call) => {
      const stop = after(ms, () => timers.delete(stop) && call());
      timers.add(stop);
      return () => timers.delete(stop) && stop();
    });
    const workers = numbersBelow(5).map(() => own.queue('q').work(() => {}));
    await store.clock.wait(500);
    await store.queue('q').add(1, { delayMs: 10_000 });
    await store.clock.wait(500);
    await closeAll(workers);
    assert.deepEqual(
      watch.mock.calls.map(({ arguments: [, { signal }] }) => signal.aborted),
      [true, true, true],
    );
    await store.clock.wait(2_000); // for the client's own timer, which retries requests
    assert.equal(timers.size, 0);
  }));
