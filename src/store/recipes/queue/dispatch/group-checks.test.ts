/** The admission of jobs from their groups. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forever, numbersBelow } from '../../../../../test/support/values.ts';
import { calm } from '../../../client/calm.fixture.ts';
import { admit, afterCheck, enqueue, readGroups } from '../records/group-admissions.ts';
import { JobKeys } from '../records/job-keys.ts';
import { withOwnDispatcher } from './placement.fixture.ts';

const keys = new JobKeys('queue/q/');
const group = 'g';

const readGroup = async (store) => (await readGroups(store, keys, [group], 1)).groups[0];
const readsSlots = ({ type, key, success = [] }) =>
  type === 'range' ? Buffer.from(key).includes('/_slots/') : success.some(readsSlots);

test('groups with a high concurrency and a backlog do not starve the groups whose names sort later', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q', { groupConcurrency: 8 });
    const groups = numbersBelow(60).map((index) => `g${100 + index}`);
    // Jobs that are added together each write a check request, so one page of requests would cover only a few groups.
    await queue.addMany(groups.map((group) => ({ value: 'first', group })));
    await queue.addMany(groups.flatMap((group) => numbersBelow(40).map((value) => ({ value, group }))));
    const started = [];
    const enough = Promise.withResolvers<void>();
    const handler = (job) => void (started.push(job.group) === 600 && enough.resolve());
    await using _worker = queue.work(handler, { concurrency: 200 });
    await enough.promise;
    assert.equal(new Set(started).size, groups.length);
  }));

test("a late commit that found a group at its concurrency limit does not delete a newer job's request to recheck the group", () =>
  calm(async ({ store }) => {
    const queue = store.queue('q');
    const cancelled = await queue.add(1, { group });
    const late = afterCheck(keys, await readGroup(store), 'noSlot', true, []);
    await queue.cancel(cancelled);
    // The check that follows a completion, by a dispatcher whose head was read before the request.
    await store.commit({ success: afterCheck(keys, await readGroup(store), 'noJob', false, []) });
    await queue.add(2, { group });
    await store.commit({ success: late });
    assert.equal(await store.count({ prefix: keys.groupRequests(group) }), 1);
  }));

test('no job overtakes one of its group that another dispatcher admitted after the queue was read', (t) =>
  calm(async ({ store, connect }) => {
    const own = withOwnDispatcher(connect('worker'));
    await store.queue('q').addMany([1, 2].map((value) => ({ value, group })));
    const commit = own.commit.bind(own);
    let hasAdmitted = false;
    t.mock.method(own, 'commit', async (txn, options) => {
      if (!hasAdmitted && readsSlots(txn)) {
        hasAdmitted = true;
        const [first] = admit(store.clock, keys, { waiting: [] }, await readGroup(store), 1);
        await store.commit({ success: [first.slot, ...enqueue(keys, first)] });
      }
      return commit(txn, options);
    });
    const started = [];
    await using _worker = own.queue('q', { groupConcurrency: 2 }).work(({ value }) => void started.push(value));
    await store.clock.wait(1_000);
    assert.deepEqual([hasAdmitted, started], [true, [1, 2]]);
  }));

test('a group fills all its slots promptly, although each dispatch step admits only a few jobs', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q', { groupConcurrency: 100 });
    for (const value of numbersBelow(100)) await queue.add(value, { group });
    const worker = queue.work(forever, { concurrency: 100 });
    await store.clock.wait(500);
    assert.equal((await queue.counts()).active, 100);
    await worker.close({ timeoutMs: 0 });
  }));

test('a dispatcher whose reads of job groups fail backs off, even with 150 groups waiting', (t) =>
  calm(async ({ store, connect }) => {
    const own = withOwnDispatcher(connect('worker'));
    await store.queue('q').addMany(numbersBelow(150).map((value) => ({ value, group: `g${value}` })));
    const commit = own.commit.bind(own);
    const refuse = (txn, options) => (readsSlots(txn) ? Promise.reject(new Error('refused')) : commit(txn, options));
    const { mock } = t.mock.method(own, 'commit', refuse);
    await using _worker = own.queue('q').work(() => {}, { onError() {} });
    await store.clock.wait(2_000);
    assert.ok(mock.callCount() < 50, `${mock.callCount()} requests`);
    mock.restore();
    await store.clock.wait(3_000);
    assert.equal((await store.queue('q').counts()).waiting, 0);
  }));
