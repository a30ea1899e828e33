// Slow: the quick run omits this file.
/** Completions of `job.transact` and `job.done` that share a transaction. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compare, op, RefusedError, UnknownOutcomeError } from '../../../../../exports/coterie.ts';
import { calm } from '../../../../client/calm.fixture.ts';

const JOBS = 6;
const VALUES = Array.from({ length: JOBS }, (_, value) => value);
const ALL_DONE = VALUES.map(() => 'done');
const claimsIn = ({ compares = [] }) => compares.filter(({ target }) => target === 'create').length;

/**
 * Runs `JOBS` jobs, which call `end` and pass `together` at the same moment.
 * @param onBatch  handles the first transaction that has several completions
 */
async function runJobs(t, store, end, onBatch = (send) => send()) {
  const queue = store.queue('q', { attempts: 1 });
  await queue.addMany(VALUES.map((value) => ({ value, id: `job-${value}` })));
  const commit = store.commit.bind(store);
  const sizes = [];
  t.mock.method(store, 'commit', (txn, options) => {
    const size = txn.success?.length > 0 ? claimsIn(txn) : 0;
    const isFirstBatch = size > 1 && sizes.every((earlier) => earlier === 1);
    if (size > 0) sizes.push(size);
    return isFirstBatch ? onBatch(() => commit(txn, options)) : commit(txn, options);
  });
  const [allArrived, allEnded] = [Promise.withResolvers(), Promise.withResolvers()];
  const outcomes = [];
  let [arrived, ended] = [0, 0];
  const together = () => {
    if (++arrived === JOBS) allArrived.resolve();
    return allArrived.promise;
  };
  const handler = async (job) => {
    try {
      await end(job, together);
      outcomes[job.value] = 'done';
    } catch (error) {
      outcomes[job.value] = error.code;
      throw error;
    } finally {
      if (++ended === JOBS) allEnded.resolve();
    }
  };
  const worker = queue.work(handler, { concurrency: JOBS, batchCompletions: true, onError: () => {} });
  await allEnded.promise;
  await store.clock.wait(2_000); // let delayed requests arrive
  await worker.close();
  let total = 0;
  for await (const { keyText, version } of store.range({ prefix: 'queue/q/_totals/completed/' }))
    total += version * Number(keyText.split('/')[4]);
  assert.equal(total, outcomes.filter((outcome) => outcome === 'done').length);
  return { outcomes, sizes };
}

const incrementOwnKey = (job, together) =>
  job.transact(async (tx) => {
    await tx.get('shared');
    await tx.increment(`n/${job.value}`);
    await together();
  });
const counters = async (store) =>
  (await store.getMany(VALUES.map((value) => `n/${value}`))).map((kv) => Number(kv?.valueText ?? 0));

test('completions that write different keys share a transaction', (t) =>
  calm(async ({ store }) => {
    assert.deepEqual(await runJobs(t, store, incrementOwnKey), { outcomes: ALL_DONE, sizes: [JOBS] });
    assert.deepEqual(await counters(store), [1, 1, 1, 1, 1, 1]);
  }));

for (const [ending, end, counter] of [
  ['a return', () => {}, /^1$/],
  ['job.done without writes', (job) => job.done(), /^1$/],
  ['job.done with a write', (job) => job.done(op.put('paid', '')), /^1\/\d+$/],
]) {
  test(`the completed-jobs counter is split over several keys only for completions with their own writes: ${ending}`, () =>
    calm(async ({ store }) => {
      const queue = store.queue('q');
      await using _worker = queue.work(end);
      await queue.result(await queue.add(0));
      const totals = await Array.fromAsync(store.range({ prefix: 'queue/q/_totals/' }));
      assert.equal(totals.length, 2);
      for (const { keyText } of totals) assert.match(keyText.split('/completed/')[1], counter);
    }));
}

test('batchCompletions must be a boolean', () =>
  calm(async ({ store }) => {
    assert.throws(() => store.queue('q').work(() => {}, { batchCompletions: 'false' }), /must be true or false/);
  }));

const READS = {
  keys: async (tx) => (await Promise.all(VALUES.map((value) => tx.get(`n/${value}`)))).filter(Boolean).length,
  range: async (tx) => (await Array.fromAsync(tx.range({ prefix: 'n/' }))).length,
};

for (const [what, count] of Object.entries(READS)) {
  test(`a completion sees other completions' writes to the ${what} that it has read`, (t) =>
    calm(async ({ store }) => {
      await runJobs(t, store, (job, together) =>
        job.transact(async (tx) => {
          tx.put(`n/${job.value}`, String(await count(tx)));
          await together();
        }),
      );
      assert.deepEqual((await counters(store)).sort(), VALUES);
    }));
}

test('a subscriber can resume after each message that the completions have published', (t) =>
  calm(async ({ store }) => {
    const topic = store.topic('news');
    await runJobs(t, store, (job, together) =>
      job.transact(async (tx) => {
        topic.in(tx).publish(job.value);
        await together();
      }),
    );
    await topic.publish('end');
    const values = [];
    for (let after = 0; values.at(-1) !== 'end';) {
      for await (const { value, revision } of topic.subscribe({ after })) {
        values.push(value);
        after = revision;
        break;
      }
    }
    assert.deepEqual(values.sort(), [...VALUES, 'end']);
  }));

test('completions that publish to different topics share a transaction', (t) =>
  calm(async ({ store }) => {
    const { sizes } = await runJobs(t, store, (job, together) =>
      job.transact(async (tx) => {
        store.topic(`news/${job.value}`).in(tx).publish('done');
        await together();
      }),
    );
    assert.deepEqual(sizes, [JOBS]);
  }));

test('the values of compares count towards the size of a batch', (t) =>
  calm(async ({ store }) => {
    const { sizes } = await runJobs(t, store, async (job, together) => {
      await together();
      await job.done(op.txn({ compares: [compare.value('k').equals('x'.repeat(300_000))] }));
    });
    assert.deepEqual(sizes, [1, 1, 1, 1, 1, 1]);
  }));

test('after a conflict only the conflicting callback reruns, and the other completions still share a transaction', (t) =>
  calm(async ({ store }) => {
    const runs = VALUES.map(() => 0);
    const end = (job, together) =>
      incrementOwnKey(job, () => {
        runs[job.value] += 1;
        return together();
      });
    const { outcomes, sizes } = await runJobs(t, store, end, (send) => store.put('n/2', '10').then(send));
    assert.deepEqual([outcomes, runs], [ALL_DONE, [1, 1, 2, 1, 1, 1]]);
    assert.deepEqual(await counters(store), [1, 1, 11, 1, 1, 1]);
    assert.ok(sizes.length <= 4, `transactions of ${sizes}`);
  }));

test('a cancelled job does not fail the other completions in its batch', (t) =>
  calm(async ({ store }) => {
    const cancelFirst = (send) => store.queue('q').cancel('job-3').then(send);
    const { outcomes } = await runJobs(t, store, incrementOwnKey, cancelFirst);
    assert.deepEqual(outcomes, ALL_DONE.with(3, 'jobCancelled'));
    assert.deepEqual(await counters(store), [1, 1, 1, 0, 1, 1]);
  }));

for (const [what, keyOf] of [
  ['their own keys', (value) => `stock/${value}`],
  ['one key', () => 'stock/0'],
]) {
  test(`if batched completions add to ${what}, only the one that exceeds its bound fails`, (t) =>
    calm(async ({ store }) => {
      for (const value of VALUES.slice(0, -1)) await store.increment(keyOf(value));
      const { outcomes } = await runJobs(t, store, (job, together) =>
        job.transact(async (tx) => {
          tx.add(keyOf(job.value), -1, { min: 0 });
          await together();
        }),
      );
      assert.equal(outcomes.filter((outcome) => outcome === 'done').length, JOBS - 1);
      for await (const { valueText } of store.range({ prefix: 'stock/' })) assert.equal(valueText, '0');
    }));
}

const REFUSED = {
  leaseNotFound: [op.put('k', '', { lease: 12_345n })],
  duplicateKey: [op.put('k', ''), op.put('k', '')],
  futureRevision: [op.get('k', { revision: 1_000_000 })],
  requestTooLarge: [op.put('k', 'x'.repeat(2_000_000))],
  tooManyOperations: Array.from({ length: 200 }, (_, at) => op.put(`k/${at}`, '')),
};

for (const [code, operations] of Object.entries(REFUSED)) {
  test(`a completion that is rejected with ${code} does not fail the others in its batch`, (t) =>
    calm(async ({ store }) => {
      const { outcomes } = await runJobs(t, store, async (job, together) => {
        await together();
        await job.done(op.put(`n/${job.value}`, '1'), ...(job.value === 1 ? operations : []));
      });
      assert.deepEqual(outcomes, ALL_DONE.with(1, code));
      assert.deepEqual(await counters(store), [1, 0, 1, 1, 1, 1]);
    }));
}

const MISHAPS = {
  'meets a full store': () => Promise.reject(new RefusedError('noSpace', 'full')),
  'is lost': () => Promise.reject(new UnknownOutcomeError('lost')),
  'loses its response': (send) => send().then(() => Promise.reject(new UnknownOutcomeError('lost'))),
  'is never answered': () => new Promise(() => {}),
  'commits, and is never answered': (send) => send().then(() => new Promise(() => {})),
  'arrives late': (send, clock) => clock.wait(1_900).then(send),
};

for (const [what, mishap] of Object.entries(MISHAPS)) {
  test(`each completion applies once if its batch ${what}`, (t) =>
    calm(async ({ store }) => {
      const { outcomes } = await runJobs(t, store, incrementOwnKey, (send) => mishap(send, store.clock));
      assert.deepEqual([outcomes, await counters(store)], [ALL_DONE, [1, 1, 1, 1, 1, 1]]);
    }));
}

test('a delayed batch of completions cannot commit after the worker has fenced it off, although nothing else has changed', (t) =>
  calm(async ({ store }) => {
    const late = Promise.withResolvers();
    const { outcomes } = await runJobs(t, store, incrementOwnKey, (send) => {
      const commit = store.commit;
      store.commit = async (txn, options) => {
        const result = await commit(txn, options);
        if (txn.compares?.length === 1 && txn.success?.[0]?.type === 'put') late.resolve(await send());
        return result;
      };
      return Promise.reject(new UnknownOutcomeError('delayed'));
    });
    assert.deepEqual([outcomes, (await late.promise).succeeded], [ALL_DONE, false]);
  }));
