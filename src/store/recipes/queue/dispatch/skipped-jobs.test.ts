/** A job that cannot start yet does not delay the jobs that can. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forever, numbersBelow } from '../../../../../test/support/values.ts';
import { calm } from '../../../client/calm.fixture.ts';
import { JobKeys } from '../records/job-keys.ts';
import { withOwnDispatcher } from './placement.fixture.ts';

const keys = new JobKeys('queue/q/');
const HOURLY = { rateLimit: { limit: 1, windowMs: 3_600_000 } };

/** Adds a job to a queue without other waiting jobs, and rewrites it as if it had been through two crashes. */
async function addSuspect(store, value): Promise<string> {
  const id = await store.queue('q').add(value);
  const [kv] = await Array.fromAsync(store.range(keys.stateKeys('waiting')));
  const { ownerOrTime, progress } = keys.read(kv);
  const crashed = { ...progress, attempts: 2, stalls: 2, uncharged: 2 };
  await store.commit({ success: [keys.put('waiting', ownerOrTime, id, crashed)] });
  return id;
}

test('a worker starts its next job as soon as a job isolated as a crash suspect completes', () =>
  calm(async ({ store }) => {
    await addSuspect(store, 'suspect');
    const queue = store.queue('q');
    await queue.add('next');
    const times = [];
    const handler = async ({ value }) => {
      if (value === 'suspect') await store.clock.wait(5_000);
      times.push(store.clock.now());
    };
    await using _worker = queue.work(handler, { concurrency: 2 });
    await store.clock.wait(10_000);
    assert.ok(times[1] - times[0] < 100, `${times[1] - times[0]} ms`);
  }));

test('a worker draining to run a crash suspect alone takes other jobs once that job is cancelled', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q');
    await queue.pause();
    const suspect = await addSuspect(store, 'suspect');
    await queue.addMany([{ value: 'long', priority: 1 }, { value: 'next' }]);
    await queue.resume();
    const started = [];
    const worker = queue.work(({ value }) => started.push(value) && forever(), { concurrency: 2 });
    await store.clock.wait(2_000);
    await queue.cancel(suspect);
    await store.clock.wait(1_500);
    assert.deepEqual(started, ['long', 'next']);
    await worker.close({ timeoutMs: 0 });
  }));

test("a rate-limited job delays neither a group's jobs nor a new job without a limit", () =>
  calm(async ({ store }) => {
    await store.queue('q', HOURLY).addMany([{ value: 'hourly' }, { value: 'hourly' }]);
    const queue = store.queue('q');
    await using _worker = queue.work(() => store.clock.wait(50), { concurrency: 10 });
    await store.clock.wait(2_000);
    const startMs = store.clock.now();
    const ids = await queue.addMany(numbersBelow(5).map((value) => ({ value, group: 'g' })));
    await queue.result(ids.at(-1));
    for (const value of numbersBelow(5)) await queue.result(await queue.add(value));
    assert.ok(store.clock.now() - startMs < 1_500, `${store.clock.now() - startMs} ms`);
  }));

test('adding jobs to a rate-limited backlog causes no reads', (t) =>
  calm(async ({ store, connect }) => {
    const queue = store.queue('q', HOURLY);
    await queue.addMany(numbersBelow(300).map((value) => ({ value })));
    const own = withOwnDispatcher(connect('worker'));
    await using _worker = own.queue('q').work(() => {});
    await store.clock.wait(2_000);
    const { mock } = t.mock.method(own, 'commit');
    for (const value of numbersBelow(100)) await Promise.all([queue.add(value), store.clock.wait(50)]);
    assert.ok(mock.callCount() <= 10, `${mock.callCount()} requests`);
  }));

test("reads stay small while the dispatcher skips a backlog under another producer's rate limit", (t) =>
  calm(async ({ store, connect }) => {
    const limited = (windowMs) => store.queue('q', { rateLimit: { limit: 10_000, windowMs } });
    await limited(1_000).addMany(numbersBelow(500).map((value) => ({ value })));
    const own = withOwnDispatcher(connect('worker'));
    const commit = own.commit.bind(own);
    const limits = [];
    t.mock.method(own, 'commit', async (txn, options) => {
      const head = txn.success.find(({ key, limit }) => limit > 0 && Buffer.from(key).includes('q/waiting/'));
      if (head && limits.push(head.limit) <= 8) await limited(2_000).add('urgent', { priority: 1 });
      return commit(txn, options);
    });
    const worker = own.queue('q').work(forever, { concurrency: 20 });
    await store.clock.wait(1_000);
    assert.ok(limits.length > 8 && Math.max(...limits) <= 200, String(limits));
    await worker.close({ timeoutMs: 0 });
  }));

for (const count of [2, 30]) {
  test(`a malformed group check request beside ${count} rate-limited jobs causes no busy loop`, (t) =>
    calm(async ({ store, connect }) => {
      await store.queue('q', HOURLY).addMany(numbersBelow(count).map((value) => ({ value })));
      await store.put(`${keys.groupRequests()}malformed`, '');
      const own = withOwnDispatcher(connect('worker'));
      await using _worker = own.queue('q').work(() => {});
      await store.clock.wait(3_000);
      const { mock } = t.mock.method(own, 'commit');
      await store.clock.wait(3_000);
      assert.ok(mock.callCount() <= 15, `${mock.callCount()} requests`);
    }));
}
