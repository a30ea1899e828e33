// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { RequestFaults } from '../../../../../test/simulation/queue/request-faults.ts';
import { Random } from '../../../../kernel/random.ts';
import { calm } from '../../../client/calm.fixture.ts';
import { leftovers, steppedWorker } from './debounce.fixture.ts';

const EMPTY = { waiting: 0, delayed: 0, active: 0, failed: 0 };
const KEY = { debounceKey: 'k' };

test('a debounced job keeps the due time and the priority of its first value', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q');
    await using worker = steppedWorker(queue);
    const startMs = store.clock.now();
    const id = await queue.add(1, { ...KEY, delayMs: 5_000, priority: 3 });
    await store.clock.wait(3_000);
    await queue.add(2, { ...KEY, delayMs: 5_000 });
    assert.partialDeepStrictEqual(await queue.get(id), { state: 'delayed', value: 2, priority: 3 });
    await worker.next();
    assert.equal(Math.floor((store.clock.now() - startMs + 10) / 1_000), 5);
  }));

test('a debounced job added while its predecessor runs keeps its own delay and priority', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q');
    await using worker = steppedWorker(queue, { concurrency: 1 });
    await queue.add('first', KEY);
    const first = await worker.next();
    await queue.add('plain');
    await queue.add('urgent', { ...KEY, priority: 5 });
    await queue.pause();
    first.finish();
    await store.clock.wait(1_000);
    await queue.resume();
    const urgent = await worker.next();
    const later = await queue.add('later', { ...KEY, delayMs: 60_000 });
    urgent.finish();
    (await worker.next()).finish();
    await store.clock.wait(1_000);
    assert.deepEqual([worker.seen, (await queue.get(later)).state], [['first', 'urgent', 'plain'], 'delayed']);
  }));

test('a debounced job waiting for a retry gets the new value, and its attempts are reset', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q', { attempts: 2, backoffMs: 10_000 });
    await using worker = steppedWorker(queue);
    const id = await queue.add(1, KEY);
    (await worker.next()).fail(new Error('no'));
    await store.clock.wait(1_000);
    assert.equal(await queue.add(2, KEY), id);
    assert.equal((await queue.get(id)).state, 'delayed');
    (await worker.next()).fail(new Error('no'));
    (await worker.next()).finish();
    assert.deepEqual([await queue.result(id), worker.seen], [2, [1, 2, 2]]);
  }));

test('a debounced job whose worker died during its last attempt still runs a new value', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q', { attempts: 1 });
    const id = await queue.add(1, KEY);
    await using dying = steppedWorker(queue, { concurrency: 1 });
    await dying.next();
    const [{ key }] = await Array.fromAsync(store.range({ prefix: 'queue/q/workers/' }));
    await using worker = steppedWorker(queue);
    await store.delete(key);
    while ((await queue.get(id)).state === 'active') await store.clock.wait(100);
    assert.equal(await queue.add(2, KEY), id);
    (await Promise.race([worker.next(), dying.next()])).finish();
    assert.equal(await queue.result(id), 2);
  }));

test('rechecking all groups does not start a second job of a debounce key while the first is running', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q', { groupConcurrency: 4 });
    await using worker = steppedWorker(queue);
    await queue.add(1, KEY);
    await worker.next();
    await queue.add(2, KEY);
    await store.delete('queue/q/x-checked'); // as a cancellation on a full store does
    await store.clock.wait(30_000);
    assert.deepEqual(worker.seen, [1]);
  }));

test('cancelling a running debounced job starts the next one, and cancelling the next one sends new values to the older job', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q', { attempts: 2, backoffMs: 10_000 });
    await using worker = steppedWorker(queue);
    const first = await queue.add(1, KEY);
    await worker.next();
    const second = await queue.add(2, KEY);
    await queue.cancel(first);
    const running = await worker.next();
    await queue.cancel(await queue.add(3, KEY));
    running.fail(new Error('no'));
    await store.clock.wait(1_000);
    assert.equal(await queue.add(4, KEY), second);
    for (let attempt = 0; attempt < 2; attempt += 1) (await worker.next()).fail(new Error('no'));
    await assert.rejects(queue.result(second), { code: 'jobFailed' });
    assert.equal(await queue.retry(second), 1);
    assert.equal((await worker.next()).job.value, 4);
  }));

test("a debounced job's successor starts even if the running job was cancelled on a full store", async () => {
  using faults = new RequestFaults(new Random('unused'), [], 0);
  await calm(async ({ store }) => {
    const queue = store.queue('q');
    await using worker = steppedWorker(queue);
    const first = await queue.add(1, KEY);
    await worker.next();
    await queue.add(2, KEY);
    faults.isFull = true;
    await queue.cancel(first);
    faults.isFull = false;
    await store.clock.wait(5_000);
    assert.deepEqual(worker.seen, [1, 2]);
  });
});

test('a steady stream of values from several clients does not starve their debounced job', () =>
  calm(async (cluster) => {
    const queue = cluster.store.queue('q');
    const seen = [];
    await using _worker = queue.work((job) => void seen.push(job.value));
    const produce = async (name: string) => {
      const own = cluster.connect(name).queue('q');
      for (let at = 0; at < 15; at += 1) await own.add(`${name}${at}`, KEY);
    };
    await Promise.all(['x', 'y', 'z'].map(produce));
    assert.ok(seen.length >= 5, `only ${seen.length} runs`);
    await queue.result(await queue.add('last', KEY));
    assert.equal(seen.at(-1), 'last');
  }));

test("one client's concurrent debounced adds share writes, and the last wins unless rejected or aborted", () =>
  calm(async ({ store }) => {
    const { revision } = await store.put('marker', '');
    const adding = Array.from({ length: 100 }, (_, value) => store.queue('q').add(value, KEY));
    const queue = store.queue('q');
    const tooLarge = assert.rejects(queue.add('x'.repeat(2_000_000), KEY), { code: 'requestTooLarge' });
    const aborted = assert.rejects(queue.add('aborted', { ...KEY, signal: AbortSignal.abort() }), {
      name: 'AbortError',
    });
    const [id, ...others] = new Set(await Promise.all(adding));
    await Promise.all([tooLarge, aborted]);
    assert.deepEqual([others, (await queue.get(id)).value], [[], 99]);
    assert.equal((await store.put('marker', '')).revision, revision + 2);
  }));

test('an aborted add never overwrites a newer value, and an add coalesced with it still succeeds', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q');
    const addAndAbort = async (): Promise<void> => {
      const controller = new AbortController();
      const adding = queue.add('aborted', { ...KEY, signal: controller.signal });
      await store.clock.wait(0);
      controller.abort();
      await assert.rejects(adding, { name: 'AbortError' });
    };
    const [[id]] = await Promise.all([queue.addMany([{ value: 'newer', ...KEY }]), addAndAbort()]);
    await store.clock.wait(5_000);
    assert.equal((await queue.get(id)).value, 'newer');
    assert.deepEqual(await Promise.all([queue.add('shared', KEY), addAndAbort()]), [id, undefined]);
    assert.equal((await queue.get(id)).value, 'shared');
  }));

test('addMany terminates by shrinking its batches when large debounced batches keep conflicting', (t) =>
  calm(async (cluster) => {
    const { store } = cluster;
    const jobs = Array.from({ length: 20 }, (_, at) => ({ value: 'many', debounceKey: `k${at}` }));
    const other = cluster.connect('other').queue('q');
    const commit = store.commit.bind(store);
    let conflicts = 0;
    t.mock.method(store, 'commit', async (txn, options) => {
      const puts = inspect(txn, { depth: null }).match(/type: 'put'/g) ?? [];
      if (puts.length > 20 && conflicts < 30) {
        conflicts += 1;
        await other.addMany(jobs);
      }
      return commit(txn, options);
    });
    const ids = await store.queue('q').addMany(jobs);
    assert.ok(conflicts > 0 && conflicts < 30, `${conflicts} conflicts`);
    assert.deepEqual(await other.addMany(jobs), ids);
  }));

test("a namespace's debounced jobs can be added in a transaction of the store", () =>
  calm(async ({ store }) => {
    const [acme, other] = ['acme/', 'other/'].map((prefix) => store.namespace(prefix));
    const queues = [acme, other].map((view) => view.queue('q', { attempts: 1 }));
    await using worker = steppedWorker(queues[0]);
    const add = (value) => store.transact((tx) => Promise.all(queues.map((queue) => queue.in(tx).add(value, KEY))));
    const [failed, waiting] = await add(1);
    (await worker.next()).fail(new Error('no'));
    await assert.rejects(queues[0].result(failed), { code: 'jobFailed' });
    assert.equal((await add(2))[1], waiting);
    const running = await worker.next();
    await add(3);
    running.finish();
    (await worker.next()).finish();
    await store.clock.wait(1_000);
    assert.deepEqual([worker.seen, await queues[0].counts(), await leftovers(acme, 'q')], [[1, 2, 3], EMPTY, []]);
  }));

test("a job whose custom id looks debounced is unaffected, and a debounced job's dead letter is an ordinary job", () =>
  calm(async ({ store }) => {
    const [source, dead] = [store.queue('source', { attempts: 1, deadLetter: 'dead' }), store.queue('dead')];
    await using worker = steppedWorker(source);
    const id = await source.add('original', KEY);
    (await worker.next()).fail(new Error('no'));
    await assert.rejects(source.result(id), { code: 'jobFailed' });
    await dead.add('passed on', { id, group: 'g' });
    await dead.add('debounced', KEY);
    const jobs = await Array.fromAsync(dead.list('waiting'), ({ value }) => value);
    assert.deepEqual(jobs.toSorted(), ['debounced', 'original', 'passed on']);
  }));

test('a debounceKey is rejected if invalid, combined with an id or group, or used in adds()', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q');
    const refusals = [
      [{ debounceKey: '' }, /debounceKey must be a non-empty string or a number/],
      [{ debounceKey: null }, /debounceKey must be/],
      [{ debounceKey: { id: 'a' } }, /pass one of its fields/],
      [{ ...KEY, id: 'a' }, /must have no id/],
      [{ ...KEY, group: 'g' }, /must have no group/],
    ] as const;
    for (const [options, message] of refusals) {
      await assert.rejects(queue.add(1, options), { code: 'invalidArgument', message });
      await assert.rejects(queue.addMany([{ value: 0 }, { value: 1, ...options }]), { jobIndex: 1, message });
    }
    assert.throws(() => queue.adds(1, KEY), { code: 'invalidArgument', message: /use queue\.in\(tx\)\.add\(\)/ });
    assert.deepEqual(await queue.counts(), EMPTY);
  }));
