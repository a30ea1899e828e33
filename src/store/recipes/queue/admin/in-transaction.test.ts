import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RequestFaults } from '../../../../../test/simulation/queue/request-faults.ts';
import { open } from '../../../../exports/coterie.ts';
import { Random } from '../../../../kernel/random.ts';
import { calm } from '../../../client/calm.fixture.ts';
import { steppedWorker } from '../producer/debounce.fixture.ts';

const HOUR_MS = 3_600_000;
const LATER = { delayMs: HOUR_MS };

/** Runs `meanwhile` between the first run of `body` and its commit. Resolves with the results of all runs. */
async function runsOf(store, body, meanwhile) {
  const [read, resumed] = [Promise.withResolvers(), Promise.withResolvers()];
  const results = [];
  const committing = store.transact(async (tx) => {
    results.push(await body(tx));
    tx.put('booking', 'changed');
    read.resolve();
    await resumed.promise;
  });
  await Promise.race([read.promise, committing]);
  await meanwhile();
  resumed.resolve();
  await committing;
  return results;
}

test("changes to other jobs, queue totals or a job's progress do not conflict with a transaction", () =>
  calm(async ({ store }) => {
    const queue = store.queue('q');
    await using worker = steppedWorker(queue);
    const ids = await queue.addMany([{ value: 'other' }, { value: 'running', debounceKey: 'k' }]);
    const [other, running] = [await worker.next(), await worker.next()].sort(
      (a, b) => ids.indexOf(a.job.id) - ids.indexOf(b.job.id),
    );
    const grouped = await queue.add('grouped', { group: 'g', ...LATER });
    await store.clock.wait(1_000);
    const change = (tx) =>
      Promise.all([queue.in(tx).cancel(ids[1]), queue.in(tx).changeDelay(grouped, 50_000), queue.in(tx).cancel('no')]);
    const runs = await runsOf(store, change, async () => {
      await running.job.progress(50);
      other.finish();
      await queue.addMany([
        { value: 1, group: 'g' },
        { value: 2, ...LATER },
        { value: 3 },
        { value: 4, debounceKey: 'k' },
      ]);
      await store.clock.wait(1_000);
    });
    assert.deepEqual(runs, [[true, true, false]]);
  }));

test('a job claimed before the commit is cancelled as a running job, and is not rescheduled', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q');
    await using worker = steppedWorker(queue);
    const [cancelled, moved] = await queue.addMany([1, 2].map((value) => ({ value, delayMs: 2_000 * value })));
    const claimed = [];
    const claim = async () => claimed.push((await worker.next()).job);
    assert.deepEqual(await runsOf(store, (tx) => queue.in(tx).cancel(cancelled), claim), [true, true]);
    assert.deepEqual(await runsOf(store, (tx) => queue.in(tx).changeDelay(moved, HOUR_MS), claim), [true, false]);
    assert.deepEqual(
      claimed.map(({ signal }) => signal.reason?.code),
      ['jobCancelled', undefined],
    );
  }));

test('the result of cancel or changeDelay is revalidated at commit, even if it was false', () =>
  calm(async ({ store }) => {
    const queue = store.queue('q', { attempts: 2, backoffMs: HOUR_MS });
    await using worker = steppedWorker(queue);
    const cancel = (tx) => queue.in(tx).cancel('a');
    const postpone = (tx) => queue.in(tx).changeDelay('a', HOUR_MS);
    const fail = async () => {
      (await worker.next()).fail(new Error('no'));
      await store.clock.wait(1_000);
    };
    assert.deepEqual(await runsOf(store, cancel, () => queue.add(1, { id: 'a', ...LATER })), [false, true]);
    await queue.add(2, { id: 'a' });
    await store.clock.wait(1_000);
    assert.deepEqual(await runsOf(store, postpone, fail), [false, true]);
    await queue.changeDelay('a', 0);
    await store.clock.wait(1_000);
    assert.deepEqual(await runsOf(store, cancel, fail), [true, false]);
    const retry = () => queue.retry('a').then(() => store.clock.wait(1_000));
    assert.deepEqual(await runsOf(store, cancel, retry), [false, true]);
  }));

test('a new delay counts from the call, however long the store takes to find the job', (t) =>
  calm(async ({ store }) => {
    const commit = store.commit.bind(store);
    t.mock.method(store, 'commit', (...given) => store.clock.wait(1_000).then(() => commit(...given)));
    const queue = store.queue('q');
    const postpone = async (jobs, id) => {
      const calledAtMs = store.clock.date().getTime();
      await jobs.changeDelay(id, 2 * HOUR_MS);
      return calledAtMs + 2 * HOUR_MS;
    };
    const calls = [(id) => store.transact((tx) => postpone(queue.in(tx), id)), (id) => postpone(queue, id)];
    for (const options of [LATER, { group: 'g', ...LATER }]) {
      for (const call of calls) {
        const id = await queue.add(1, options);
        const dueMs = await call(id);
        assert.equal((await queue.get(id)).dueAt.getTime(), dueMs);
      }
    }
  }));

test("a job is read from the transaction's snapshot, and a compaction makes the transaction retry", async () => {
  await using store = await open(':memory:');
  const queue = store.queue('q');
  const id = await queue.add(1, LATER);
  const [read, resumed] = [Promise.withResolvers(), Promise.withResolvers()];
  const seen = [];
  const cancelling = store.transact(async (tx) => {
    const booking = await tx.get('booking');
    read.resolve();
    await resumed.promise;
    seen.push([booking?.valueText, await queue.in(tx).cancel(id)]);
  });
  await read.promise;
  await queue.cancel(id);
  await store.compact((await store.put('booking', 'gone')).revision);
  resumed.resolve();
  await cancelling;
  assert.deepEqual(seen, [['gone', false]]);
});

test('changeDelay in a transaction finds a job whose state an older release changed, and retries if it changes again', async () => {
  await using store = await open(':memory:');
  const queue = store.queue('q');
  await queue.add(1, { id: 'a' });
  const moveTo = async (state, year) => {
    const [{ key, value }] = await Array.fromAsync(store.range({ from: 'queue/q/delayed/', to: 'queue/q/waiting0' }));
    await store.transact((tx) => {
      tx.delete(key);
      tx.put(`queue/q/${state}/${year}-01-01T00:00:00.000000Z/a`, value);
    });
  };
  await moveTo('waiting', 2020);
  const promote = (tx) => queue.in(tx).changeDelay('a', 0);
  assert.deepEqual(await runsOf(store, promote, () => moveTo('delayed', 2090)), [false, true]);
  assert.deepEqual(await queue.counts(), { waiting: 1, delayed: 0, active: 0, failed: 0 });
});

test('an invalid cancel or changeDelay fails the transaction unless caught, and an aborted call does not block another on that job', async () => {
  await using store = await open(':memory:');
  const queue = store.queue('q');
  const id = await queue.add(1, LATER);
  const calls = [(jobs) => jobs.cancel(''), (jobs) => jobs.changeDelay(id), (jobs) => jobs.changeDelay(id, '5m')];
  for (const call of calls) {
    const failing = store.transact((tx) => {
      tx.put('booking', '');
      void call(queue.in(tx));
    });
    await assert.rejects(failing, { code: 'invalidArgument' });
  }
  assert.equal(await store.get('booking'), null);
  const late = await store.transact(async (tx) => {
    const jobs = queue.in(tx);
    await assert.rejects(jobs.cancel(id, { signal: AbortSignal.abort() }), { name: 'AbortError' });
    assert.equal(await jobs.changeDelay(id, 0), true);
    assert.throws(() => jobs.addMany([{ value: 2 }, { value: 3, id }]), /changeDelay/);
    return jobs;
  });
  await assert.rejects(late.cancel('other'), /used after its body returned/);
  assert.deepEqual(await Array.fromAsync(queue.list('waiting'), ({ value }) => value), [1]);
});

test('a transaction rejects add and cancel of one job id, numeric or string, only within the same queue and namespace', async () => {
  await using store = await open(':memory:');
  const [queue, ...others] = [store.queue('q'), store.queue('r'), store.namespace('a/').queue('q')];
  await queue.add(1, { id: '7' });
  await store.transact(async (tx) => {
    assert.equal(await queue.in(tx).cancel(7), true);
    for (const other of others) other.in(tx).add(2, { id: '7' });
    assert.throws(() => queue.in(tx).add(2, { id: '7' }), /job '7' got cancel\(\) and then add\(\)/);
    await assert.rejects(queue.in(tx).cancel(queue.in(tx).add(3)), /got add\(\) and then cancel\(\)/);
  });
  for (const other of others) assert.equal((await other.get('7')).value, 2);
});

test('a transaction can cancel a finished job of a debounce key, and add a value for that key', async () => {
  await using store = await open(':memory:');
  const queue = store.queue('q');
  const old = await queue.add(1, { debounceKey: 'k' });
  await queue.cancel(old);
  const change = (tx) => Promise.all([queue.in(tx).cancel(old), queue.in(tx).add(2, { debounceKey: 'k' })]);
  const [wasCancelled, id] = await store.transact(change);
  assert.deepEqual([wasCancelled, (await queue.get(id)).value], [false, 2]);
});

test('a full store refuses a cancellation in a transaction, which then writes nothing', async () => {
  using faults = new RequestFaults(new Random('unused'), [], 0);
  await calm(async ({ store }) => {
    const queue = store.queue('q');
    const id = await queue.add(1);
    faults.isFull = true;
    await assert.rejects(
      store.transact((tx) => queue.in(tx).cancel(id)),
      { code: 'noSpace' },
    );
    assert.equal(await queue.cancel(id), true);
  });
});
