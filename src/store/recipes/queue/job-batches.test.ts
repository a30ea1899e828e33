// Slow: the quick run omits this file.
/** Jobs that are claimed, completed and failed in batches. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forever, numbersBelow } from '../../../../test/support/values.ts';
import { op, open, RefusedError, UnknownOutcomeError } from '../../../exports/coterie.ts';
import { calmCluster } from '../../client/calm.fixture.ts';
import { DEFAULT_REQUEST_LIMITS, isReadOnly, validate } from '../../machine/validate.ts';
import { withOwnDispatcher } from './dispatch/placement.fixture.ts';

const fill = (queue, count) => queue.addMany(numbersBelow(count).map((value) => ({ value })));
/**
 * Whether a transaction is a dispatcher's step that completes several jobs. A worker's own batch differs: it compares
 * its receipt, and not its worker key.
 */
const isBatch = ({ compares = [] }) =>
  compares[1]?.target === 'create' && Buffer.from(compares.at(-1).key).includes('/workers/');

function completions(worker, count) {
  const values = [];
  return new Promise((resolve) =>
    worker.on('completed', ({ value }) => values.push(value) === count && resolve(values)),
  );
}

/** Lowers the store's limit of operations. Returns the list to which refused transactions are added. */
function limitOperations(t, store, txnOperationsMax) {
  const commit = store.commit.bind(store);
  const refused = [];
  t.mock.method(store, 'commit', (txn) => {
    if (validate(op.txn(txn), { ...DEFAULT_REQUEST_LIMITS, txnOperationsMax }) === null) return commit(txn);
    refused.push(txn);
    return Promise.reject(new RefusedError('tooManyOperations', 'too many'));
  });
  return refused;
}

/** Returns a function that resolves once it has been called `count` times. */
function barrier(count) {
  const { promise, resolve } = Promise.withResolvers();
  let arrived = 0;
  return () => {
    if (++arrived === count) resolve();
    return promise;
  };
}

for (const options of [{}, { rateLimit: { limit: 10_000, windowMs: 1_000 } }]) {
  test(`a backlog starts in order, in batches that the store accepts, with ${JSON.stringify(options)}`, (t) =>
    calmCluster(async ({ store }) => {
      const queue = withOwnDispatcher(store).queue('q', options);
      await fill(queue, 300);
      const commit = t.mock.method(store, 'commit');
      const seen = [];
      await using worker = queue.work(async ({ value }) => void seen.push(value), { concurrency: 32 });
      await completions(worker, 300);
      assert.deepEqual(seen, numbersBelow(300));
      assert.ok(commit.mock.callCount() < 40, `${commit.mock.callCount()} transactions`);
      await Promise.all(commit.mock.calls.map(({ result }) => result));
    }));
}

test('a cancelled job and large results do not affect other jobs in the same completion batch', async (t) => {
  await using store = await open(':memory:');
  const queue = store.queue('q');
  const ids = await fill(queue, 6);
  t.mock.method(store, 'watch', () => ({ [Symbol.asyncIterator]: () => ({ next: forever }) })); // hides the cancellation
  const results = [0, 1, 2, 'x'.repeat(900_000), 'y'.repeat(900_000), 'z'.repeat(2_000_000)];
  const allReady = barrier(6);
  const handler = async ({ id, value }) => {
    if (value === 1) await queue.cancel(id);
    await allReady();
    return results[value];
  };
  const errors = [];
  const worker = queue.work(handler, { concurrency: 6, onError: (error) => errors.push(error) });
  assert.deepEqual((await completions(worker, 5)).sort(), [0, 2, 3, 4, 5]);
  await worker.close();
  const outcomes = await Promise.all(ids.map((id) => queue.result(id).catch(({ code }) => code)));
  assert.deepEqual(outcomes, results.with(1, 'jobCancelled').with(5, 'resultNotStored'));
  assert.deepEqual(errors, []);
});

const MISHAPS = {
  'is refused': () => Promise.reject(new RefusedError('tooManyOperations', 'too many')),
  'is lost': () => Promise.reject(new UnknownOutcomeError('lost')),
  'loses its response': (send) => send().then(() => Promise.reject(new UnknownOutcomeError('lost'))),
  'arrives late': (send, clock) => {
    void clock.wait(150).then(send);
    return Promise.reject(new UnknownOutcomeError('late'));
  },
};

for (const [what, mishap] of Object.entries(MISHAPS)) {
  test(`each job runs once, within the concurrency limit, if every other batch ${what}`, (t) =>
    calmCluster(async ({ store }) => {
      const queue = withOwnDispatcher(store).queue('q');
      await fill(queue, 40);
      const commit = store.commit.bind(store);
      let batches = 0;
      t.mock.method(store, 'commit', (txn) =>
        isBatch(txn) && ++batches % 2 === 1 ? mishap(() => commit(txn), store.clock) : commit(txn),
      );
      const [seen, errors] = [[], []];
      let running = 0;
      let turn = null;
      const handler = async ({ value }) => {
        seen.push(value);
        assert.ok(++running <= 8);
        turn ??= store.clock.wait(20).finally(() => (turn = null));
        await turn;
        running -= 1;
      };
      await using worker = queue.work(handler, { concurrency: 8, onError: (error) => errors.push(error) });
      await completions(worker, 40);
      await store.clock.wait(500);
      assert.ok(batches > 1);
      assert.deepEqual(errors, []);
      assert.deepEqual(
        seen.sort((a, b) => a - b),
        numbersBelow(40),
      );
      assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 0, failed: 0 });
    }));
}

test('a pause stops a busy worker, which resumes with the highest-priority job', () =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q');
    await fill(queue, 200);
    const seen = [];
    const allPaused = barrier(10);
    const handler = async ({ value }) => {
      seen.push(value);
      if (value === 149) await queue.pause();
      if (value >= 140 && value < 150) await allPaused();
    };
    await using worker = queue.work(handler, { concurrency: 10 });
    const all = completions(worker, 201);
    while (!(await queue.isPaused())) await store.clock.wait(100);
    await store.clock.wait(500);
    assert.deepEqual(seen, numbersBelow(150));
    await queue.add('first', { priority: 2 });
    await queue.resume();
    await all;
    assert.equal(seen[150], 'first');
  }));

test('a stuck worker holds up no other job', () =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q');
    const stuck = queue.work(forever);
    await queue.add(-1);
    while ((await queue.counts()).active === 0) await store.clock.wait(10);
    await fill(queue, 300);
    const seen = new Set();
    const workers = [1, 2, 3].map(() => queue.work(async ({ value }) => void seen.add(value), { concurrency: 20 }));
    await store.clock.wait(2_000);
    assert.equal(seen.size, 300);
    await Promise.all(workers.map((worker) => worker.close()));
    await stuck.close({ timeoutMs: 0 });
  }));

test('jobs that fail together share a transaction', (t) =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q', { attempts: 1 });
    await fill(queue, 60);
    const commit = t.mock.method(store, 'commit');
    await using worker = queue.work(() => Promise.reject(new Error('no')), { concurrency: 20, onError: () => {} });
    const allFailed = barrier(60);
    await new Promise((resolve) => worker.on('failed', () => allFailed().then(resolve)));
    const writes = commit.mock.calls.filter((call) => !isReadOnly(op.txn(call.arguments[0])));
    assert.ok(writes.length < 10, `${writes.length} writes`);
    assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 0, failed: 60 });
  }));

test("a dispatcher shrinks its batches to fit a store's low limit on transaction operations", (t) =>
  calmCluster(async ({ store }) => {
    const queue = withOwnDispatcher(store).queue('q');
    await fill(queue, 200);
    const refused = limitOperations(t, store, 20);
    const errors = [];
    await using worker = queue.work(async () => {}, { concurrency: 32, onError: (error) => errors.push(error) });
    await Promise.race([completions(worker, 200), store.clock.wait(30_000)]);
    assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 0, failed: 0 });
    assert.deepEqual(errors, []);
    assert.ok(refused.length > 0 && refused.length < 20, `${refused.length} refusals`);
  }));

test('drain shrinks its batches to fit the operation limit, and fails if one job exceeds it', (t) =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q');
    await fill(queue, 201);
    limitOperations(t, store, 2);
    await assert.rejects(queue.drain(), { code: 'tooManyOperations' });
    t.mock.restoreAll();
    const refused = limitOperations(t, store, 20);
    assert.equal(await queue.drain(), 201);
    assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 0, failed: 0 });
    assert.ok(refused.length > 0);
  }));
