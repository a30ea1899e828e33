/** `retry()`, `discard()` and `list` on many jobs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { numbersBelow } from '../../../../../test/support/values.ts';
import { op, open, RefusedError } from '../../../../exports/coterie.ts';
import { DEFAULT_REQUEST_LIMITS, isReadOnly, validate } from '../../../machine/validate.ts';
import { NewJobs } from '../producer/new-jobs.ts';
import { JobKeys } from '../records/job-keys.ts';

const JOBS = 250;
const valuesIn = (queue, state) => Array.fromAsync(queue.list(state), ({ value }) => value);

async function failAll(store, optionsOf = (_value) => ({})) {
  const queue = store.queue('q', { attempts: 1 });
  const ids = await queue.addMany(numbersBelow(JOBS).map((value) => ({ value, ...optionsOf(value) })));
  await using _worker = queue.work(() => Promise.reject(new Error('boom')), { concurrency: 50, onError() {} });
  while ((await queue.counts()).failed < JOBS) await store.clock.wait(5);
  return { queue, ids };
}

/** Refuses the transactions for which `refusalOf` returns a code. */
function refusing(t, store, refusalOf) {
  const commit = store.commit.bind(store);
  return t.mock.method(store, 'commit', (txn, options) => {
    const code = refusalOf(op.txn(txn));
    return code ? Promise.reject(new RefusedError(code, 'refused')) : commit(txn, options);
  });
}

const KINDS = {
  plain: () => ({}),
  grouped: (value) => ({ group: `g${value % 10}` }),
  debounced: (value) => ({ debounceKey: `k${value}` }),
};

for (const [kind, optionsOf] of Object.entries(KINDS)) {
  test(`retry() requeues ${kind} jobs in a few commits, and they run in order`, async (t) => {
    await using store = await open(':memory:');
    const { queue, ids } = await failAll(store, optionsOf);
    const failed = await valuesIn(queue, 'failed');
    const commit = t.mock.method(store, 'commit');
    assert.equal(await queue.retry(), JOBS);
    assert.ok(commit.mock.callCount() <= 5, `${commit.mock.callCount()} commits`);
    if (kind === 'plain') assert.deepEqual(await valuesIn(queue, 'waiting'), failed);
    const ran = [];
    await using _worker = queue.work(({ value }) => void ran.push(value), { concurrency: 50 });
    for (const id of ids) await queue.result(id);
    const byGroup = (values) => Object.groupBy(values, (value) => optionsOf(value).group ?? value);
    assert.deepEqual(byGroup(ran), byGroup(failed));
  });
}

test('retry() queues a grouped job last, even behind jobs from a producer whose clock is ahead', async () => {
  await using store = await open(':memory:');
  const { queue } = await failAll(store, () => ({ group: 'g' }));
  const inAnHour = new Date(Date.now() + 3_600_000);
  const clock = { date: () => inAnHour, random: () => 0.5 };
  const { txn } = new NewJobs(clock, new JobKeys('queue/q/'), {}).one('ahead', { group: 'g' }, { describe() {} });
  await store.commit(txn());
  assert.equal(await queue.retry(), JOBS);
  assert.deepEqual(await valuesIn(queue, 'waiting'), ['ahead', ...numbersBelow(JOBS)]);
});

test('discard() deletes jobs in a few commits, and result() still has their errors', async (t) => {
  await using store = await open(':memory:');
  const { queue, ids } = await failAll(store);
  const commit = t.mock.method(store, 'commit');
  assert.equal(await queue.discard(), JOBS);
  assert.ok(commit.mock.callCount() <= 5, `${commit.mock.callCount()} commits`);
  assert.equal(await store.count({ prefix: 'queue/q/body/' }), 0);
  await assert.rejects(queue.result(ids.at(-1)), { code: 'jobFailed', message: /boom/ });
});

test('discard() works on a full store', async (t) => {
  await using store = await open(':memory:');
  const { queue } = await failAll(store, KINDS.grouped);
  const hasPut = (each) => each.type === 'put' || (each.type === 'txn' && each.success.some(hasPut));
  refusing(t, store, (txn) => hasPut(txn) && 'noSpace');
  await assert.rejects(queue.retry(), { code: 'noSpace' });
  assert.equal(await queue.discard(), JOBS);
});

for (const action of ['retry', 'discard']) {
  test(`list and ${action}() split their batches for a store with low limits`, async (t) => {
    await using store = await open(':memory:');
    const { queue } = await failAll(store, KINDS.grouped);
    const limits = { ...DEFAULT_REQUEST_LIMITS, txnOperationsMax: 20 };
    refusing(t, store, (txn) => validate(txn, limits) !== null && 'tooManyOperations');
    assert.equal((await valuesIn(queue, 'failed')).length, JOBS);
    assert.equal(await queue[action](), JOBS);
  });

  test(`${action}() stops between batches on abort, and a second call handles the remaining jobs`, async (t) => {
    await using store = await open(':memory:');
    const { queue, ids } = await failAll(store);
    const abort = new AbortController();
    const { signal } = abort;
    let writes = 0;
    refusing(t, store, (txn) => !isReadOnly(txn) && ++writes === 2 && abort.abort());
    await assert.rejects(queue[action]({ signal }), { name: 'AbortError' });
    await assert.rejects(queue[action](ids.at(-1), { signal }), { name: 'AbortError' });
    assert.equal(await queue[action]({ signal: undefined }), JOBS - 100);
  });

  test(`${action}() does not treat an undefined or empty id as "all jobs"`, async () => {
    await using store = await open(':memory:');
    const { signal } = new AbortController();
    for (const given of [[undefined], [undefined, { signal }], [null], [{}], [[]], [{ id: undefined, signal }]])
      await assert.rejects(store.queue('q')[action](...given), { code: 'invalidArgument' });
  });
}

test('discard() handles an id that has two failed records after its body was deleted by hand', async () => {
  await using store = await open(':memory:');
  const queue = store.queue('q', { attempts: 1 });
  await using _worker = queue.work(() => Promise.reject(new Error('boom')), { onError() {} });
  for (const failed of [1, 2]) {
    await store.delete('queue/q/body/same');
    await queue.add(1, { id: 'same' });
    while ((await queue.counts()).failed < failed) await store.clock.wait(5);
  }
  assert.equal(await queue.discard(), 2);
});

test('list reads job values in batches, bounded by its limit and by bytes', async (t) => {
  await using store = await open(':memory:');
  const [small, large] = [store.queue('small'), store.queue('large')];
  await small.addMany(numbersBelow(JOBS).map((value) => ({ value })));
  await large.addMany(numbersBelow(5).map(() => ({ value: 'x'.repeat(300_000) })));
  const [get, commit] = [t.mock.method(store, 'get'), t.mock.method(store, 'commit')];
  assert.deepEqual(await valuesIn(small, 'waiting'), numbersBelow(JOBS));
  assert.equal((await Array.fromAsync(small.list('waiting', { limit: 3 }))).length, 3);
  assert.equal((await valuesIn(large, 'waiting')).length, 5);
  const sizes = commit.mock.calls.map(({ arguments: [{ success }] }) => success.length);
  assert.deepEqual([get.mock.callCount(), sizes], [0, [1, 10, 100, 100, 39, 1, 2, 1, 2, 2]]);
});
