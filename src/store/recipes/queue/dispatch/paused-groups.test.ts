// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op } from '../../../../exports/coterie.ts';
import { simulate } from '../../../../exports/testing.ts';
import { calm } from '../../../client/calm.fixture.ts';
import { JobKeys } from '../records/job-keys.ts';
import { withOwnDispatcher } from './placement.fixture.ts';

const MINUTE_MS = 60_000;
const QUIET = { onError() {} };
const group = 'g';

/** Leaves the first job of each group admitted and waiting, behind a job that keeps the only worker busy. */
async function admitWithoutClaim(store, queue, jobs): Promise<void> {
  const release = Promise.withResolvers<void>();
  await queue.addMany([{ value: 'first', priority: 1 }, ...jobs]);
  const worker = queue.work(() => release.promise);
  await store.clock.wait(1_000);
  await Promise.all([worker.close(), release.resolve()]);
  assert.equal(await store.count({ prefix: 'queue/q/x/waiting/' }), new Set(jobs.map((job) => job.group)).size);
}

/** Calls `action` once, just before the client sends a transaction that writes a key with this text. */
function beforeWriteOf(t, store, text: string, action: () => Promise<unknown>): () => boolean {
  const commit = store.commit.bind(store);
  const writes = ({ type, key, success = [] }) =>
    type === 'put' ? Buffer.from(key).includes(text) : success.some(writes);
  let hasRun = false;
  t.mock.method(store, 'commit', async (txn, options) => {
    if (!hasRun && writes(txn)) {
      hasRun = true;
      await action();
    }
    return commit(txn, options);
  });
  return () => hasRun;
}

const twoJobs = (options = {}) => [
  { value: 1, group, ...options },
  { value: 2, group },
];

/** Setups that each leave jobs 1 and 2 of the group in a given state, in a queue without workers. */
const STATES = {
  blocked: (_store, queue) => queue.addMany(twoJobs()),
  'admitted and waiting': (store, queue) => admitWithoutClaim(store, queue, twoJobs()),
  async delayed(store, queue) {
    await queue.addMany(twoJobs({ delayMs: 5_000 }));
    await using _worker = queue.work(() => {});
    await store.clock.wait(1_000);
  },
  async 'a retry'(store, queue) {
    await queue.addMany(twoJobs());
    await using _worker = queue.work(() => Promise.reject(new Error('again')), QUIET);
    await store.clock.wait(1_000);
  },
  async 'held by a dead worker'(store, queue) {
    await admitWithoutClaim(store, queue, twoJobs());
    const keys = new JobKeys('queue/q/');
    const [{ key, id, progress }] = await Array.fromAsync(store.range(keys.newerStateKeys('waiting')), (kv) =>
      keys.read(kv),
    );
    const startedAtMs = store.clock.date().getTime();
    const claim = keys.put('active', 'v11-1.1@gone', id, { ...progress, attempts: 1, startedAtMs });
    await store.commit({ success: [op.delete(key), claim] });
  },
};

for (const [state, prepare] of Object.entries(STATES)) {
  for (const hasOtherPause of [false, true]) {
    const beside = hasOtherPause ? ', beside another paused group' : '';
    test(`pausing a group makes an in-flight claim fail for a job that is ${state}${beside}`, (t) =>
      calm(async ({ store }) => {
        const queue = withOwnDispatcher(store).queue('q', { backoffMs: 5_000, backoffJitter: 0 });
        await prepare(store, queue);
        if (hasOtherPause) await queue.pause({ group: 'other' });
        // A dispatcher learns of other pauses from a conflict, so the first claim is not the one to intercept.
        const intercept = () => beforeWriteOf(t, store, '/x/active/', () => queue.pause({ group }));
        const wasPaused = hasOtherPause ? beforeWriteOf(t, store, '/x/active/', async () => intercept()) : intercept();
        const started = [];
        await using _worker = queue.work(({ value }) => void started.push(value), { concurrency: 5 });
        await store.clock.wait(MINUTE_MS);
        assert.deepEqual([wasPaused(), started], [true, []]);
        assert.deepEqual(await queue.counts({ group }), { waiting: 2, delayed: 0, active: 0, failed: 0 });
        assert.deepEqual(await Array.fromAsync(queue.list('waiting', { group }), ({ value }) => value), [1, 2]);
        assert.equal((await store.queues())[0].oldestDueMs, null);
        await queue.resume({ group });
        await store.clock.wait(200);
        assert.deepEqual(started, [1, 2]);
      }));
  }

  test(`without a worker, a job that is ${state} counts for oldestDueMs only while its group is not paused`, () =>
    calm(async ({ store }) => {
      const queue = store.queue('q', { backoffMs: 5_000 });
      await prepare(store, queue);
      await queue.pause({ group });
      await store.clock.wait(5 * MINUTE_MS);
      assert.partialDeepStrictEqual(await store.queues(), [{ isPaused: false, pausedGroups: 1, oldestDueMs: null }]);
      await queue.resume({ group });
      await queue.pause({ group: 'other' });
      assert.ok((await store.queues())[0].oldestDueMs > 4 * MINUTE_MS);
    }));
}

test("a paused group keeps its order if its first job was ready to start and a later producer's clock is behind", () =>
  calm(async ({ store }) => {
    const queue = store.queue('q');
    await admitWithoutClaim(store, queue, twoJobs());
    await queue.add(3, { group, id: 'behind' });
    const blocked = await Array.fromAsync(store.range({ prefix: 'queue/q/x/blocked/' }));
    const { key, keyText, value } = blocked.at(-1);
    await store.commit({ success: [op.delete(key), op.put(keyText.replace(':0_', ':1_'), value)] });
    await queue.add(4, { group });
    await queue.pause({ group });
    const started = [];
    await using _worker = queue.work(({ value }) => void started.push(value));
    await store.clock.wait(1_000);
    assert.deepEqual(await Array.fromAsync(queue.list('waiting', { group }), ({ value }) => value), [1, 2, 3, 4]);
    await queue.resume({ group });
    await store.clock.wait(1_000);
    assert.deepEqual(started, [1, 2, 3, 4]);
  }));

test("a paused group's running job finishes, and a resume just before its completion is not lost", (t) =>
  calm(async ({ store }) => {
    const queue = withOwnDispatcher(store).queue('q');
    const [, second] = await queue.addMany(twoJobs());
    const handler = async ({ value }) => {
      if (value !== 1) return;
      await queue.pause({ group });
      await queue.add(3, { group });
      await store.clock.wait(1_000);
      // Another dispatcher finds the group's slot taken, and deletes the check request that the resume wrote.
      beforeWriteOf(t, store, '/completed/', async () => {
        await queue.resume({ group });
        await store.delete({ prefix: 'queue/q/x/groups/' });
      });
    };
    await using _worker = queue.work(handler, { concurrency: 2 });
    await store.clock.wait(3_000);
    assert.equal((await queue.get(second)).state, 'completed');
  }));

test('1,000 paused groups with a waiting job each block no other job, and cause no requests', (t) =>
  calm(async ({ store }) => {
    const queue = withOwnDispatcher(store).queue('q', { attempts: 2, backoffMs: MINUTE_MS });
    const groups = Array.from({ length: 1_000 }, (_, at) => `g${at}`);
    await queue.addMany(groups.map((group) => ({ value: 'paused', group })));
    const failing = queue.work(() => Promise.reject(new Error('again')), { concurrency: 100, ...QUIET });
    while ((await queue.counts()).delayed < groups.length) await store.clock.wait(500);
    await failing.close();
    await Promise.all(groups.map((group) => queue.pause({ group })));
    await store.clock.wait(2 * MINUTE_MS);

    const { mock } = t.mock.method(store, 'commit');
    const started = [];
    await using _worker = queue.work(({ value }) => void started.push(value));
    const ids = await queue.addMany([{ value: 'plain' }, { value: 'other', group: 'other' }]);
    for (const id of ids) await queue.result(id);
    assert.deepEqual(started, ['plain', 'other']);
    assert.ok(mock.callCount() < 150, `${mock.callCount()} requests`);
    await store.clock.wait(5_000);
    mock.resetCalls();
    await store.clock.wait(MINUTE_MS);
    assert.equal(mock.callCount(), 0);
  }));

for (const options of [{}, { group }]) {
  test(`draining the ${options.group ? 'group' : 'queue'} removes a job that concurrently moves back to its paused group`, (t) =>
    calm(async ({ store }) => {
      const queue = withOwnDispatcher(store).queue('q');
      await admitWithoutClaim(store, queue, [{ value: 1, group }]);
      await queue.pause({ group });
      const hasReturned = beforeWriteOf(t, store, '/completed/', async () => {
        await using _worker = queue.work(() => {});
        await store.clock.wait(1_000);
      });
      assert.deepEqual([await queue.drain(options), hasReturned(), (await queue.counts()).waiting], [1, true, 0]);
    }));
}

test('with several dispatchers, groups that are paused at random run each job in order, and none during a pause', async () => {
  for (const seed of [1, 2, 3]) {
    await simulate({ seed, members: 1, faults: [], shrink: false }, async ({ store, connect }) => {
      const { clock } = store;
      const options = { attempts: 100, backoffMs: 5 };
      const queue = store.queue('q', options);
      const groups = ['a', 'b', 'c'].map((name) => ({ name, completed: [], pausedAt: Number.POSITIVE_INFINITY }));
      const values = Array.from({ length: 30 }, (_, value) => value);
      const early = [];
      const handler = async (job) => {
        const own = groups.find(({ name }) => name === job.group);
        if (job.token > own.pausedAt) early.push(job.id);
        await clock.wait(10 * clock.random());
        if (clock.random() < 0.3) throw new Error('again');
        own.completed.push(job.value);
      };
      const clients = [store, withOwnDispatcher(connect('b')), withOwnDispatcher(connect('c'))];
      const workers = clients.map((client) => client.queue('q', options).work(handler, QUIET));
      const toggle = async (own): Promise<void> => {
        const group = own.name;
        await queue.addMany(values.map((value) => ({ value, group })));
        for (let round = 0; round < 20; round += 1) {
          await clock.wait(40 * clock.random());
          await queue.pause({ group });
          own.pausedAt = (await store.get(`queue/q/control/groups/${group}`)).createRevision;
          await clock.wait(150 * clock.random() ** 2);
          own.pausedAt = Number.POSITIVE_INFINITY;
          await queue.resume({ group });
        }
      };
      await Promise.all(groups.map(toggle));
      await clock.wait(MINUTE_MS);
      await Promise.all(workers.map((worker) => worker.close()));
      assert.deepEqual([early, ...groups.map(({ completed }) => completed)], [[], values, values, values]);
    });
  }
});

test('a live 0.10 worker prevents pausing a group, but a leftover worker key without a lease does not', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q');
    await store.put('queue/q/workers/1a.7@copied', '');
    await using lease = await store.lease(60);
    await store.put('queue/q/workers/ff.7@old', '', { lease });
    await assert.rejects(queue.pause({ group }), { code: 'conditionFailed', message: /ff\.7@old.*0\.10/ });
    assert.equal(await queue.isPaused({ group }), false);
    await store.delete('queue/q/workers/ff.7@old');
    await queue.pause({ group });
  }));
