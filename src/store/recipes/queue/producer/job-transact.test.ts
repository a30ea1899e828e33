// Slow: the quick run omits this file.
/** `job.transact` with lost responses, and under every fault. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { seedCount } from '../../../../../test/support/seeds.ts';
import { UnknownOutcomeError } from '../../../../exports/coterie.ts';
import { simulate } from '../../../../exports/testing.ts';
import { calmCluster } from '../../../client/calm.fixture.ts';
import { retryTransient } from '../../retry.ts';

const SEEDS = seedCount(2, 10);
/** Maximum number of seeds to search for an injected bug. The search stops at the first seed that catches it. */
const SEARCH_SEEDS = 30;
const JOBS = 12;
const QUIET = { ttlSeconds: 2, concurrency: 2, onError: () => {} };
const insist = (store, call) => retryTransient(store.clock, undefined, call);

/** Lets `replacement` handle the next commit that ends a job. */
function interceptEnding(t, store, replacement) {
  const commit = store.commit.bind(store);
  const mock = t.mock.method(store, 'commit', (txn, options) => {
    if (txn.failure?.length !== 2) return commit(txn, options);
    mock.mock.restore();
    return replacement(() => commit(txn, options));
  });
}

test('the job.transact callback is not rerun after a commit whose response was lost', (t) =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q', { attempts: 1 });
    await using _worker = queue.work((job) => {
      interceptEnding(t, store, (send) => send().then(() => Promise.reject(new UnknownOutcomeError('lost'))));
      return job.transact((tx) => tx.increment('n'));
    });
    assert.equal(await queue.result(await queue.add(1)), 1);
    assert.equal((await store.get('n')).valueText, '1');
  }));

test('a delayed job.transact commit has no effect once the callback is rerun, even if the keys it read have changed back', (t) =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q', { attempts: 1 });
    let [runs, sendLate] = [0, null];
    await using _worker = queue.work((job) => {
      interceptEnding(t, store, async (send) => {
        sendLate = send;
        await store.put('k', '');
        throw new UnknownOutcomeError('delayed');
      });
      return job.transact(async (tx) => {
        runs += 1;
        if (runs === 2) await store.outsideTransaction(() => store.delete('k').then(sendLate));
        await tx.get('k');
        tx.put('run', String(runs));
        return runs;
      });
    }, QUIET);
    assert.equal(await queue.result(await queue.add(1)), 2);
    const { valueText, version } = await store.get('run');
    assert.deepEqual([valueText, version], ['2', 1]);
  }));

test('a job waits for a transaction that its handler did not await, but not beyond its timeout', () =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q', { attempts: 1, timeoutMs: 1_000 });
    const errors = [];
    await using _worker = queue.work((job) => {
      const body = (tx) => store.clock.wait(job.value).then(() => tx.increment('n'));
      job.transact(body).catch((error) => errors.push(error.code));
      return job.value > 1_000 ? store.clock.wait(job.value) : undefined;
    }, QUIET);
    assert.equal(await queue.result(await queue.add(100)), 1);
    await assert.rejects(queue.result(await queue.add(5_000)), /timed out/);
    await store.clock.wait(5_000);
    assert.deepEqual([errors, (await store.get('n')).valueText], [['jobTimedOut'], '1']);
  }));

test('a cron run completes together with its transaction', () =>
  calmCluster(async ({ store }) => {
    const counted = Promise.withResolvers();
    await using _cron = await store.cron('c', '0 0 1 1 *', (run) =>
      run.transact((tx) => tx.increment('n')).then(counted.resolve),
    );
    await store.triggerCron('c');
    assert.equal(await counted.promise, 1);
  }));

/** Each job counts itself and adds a receipt. Returns both totals. */
function countJobs(seed, transact) {
  return simulate({ seed, faultsUntilMs: 15_000, withinMs: 300_000, shrink: false }, async ({ run, store }) => {
    const jobs = Array.from({ length: JOBS }, (_, value) => ({ value, id: `job-${value}` }));
    await insist(store, () => store.queue('q').addMany(jobs));
    const service = async (own) => {
      const queue = own.queue('q', { attempts: 100, backoffMs: 10 });
      const handler = (job) =>
        transact(own, job, async (tx) => {
          await tx.increment('count');
          own.queue('receipts').in(tx).add(job.value);
          await own.clock.wait(400);
        });
      await using _worker = queue.work(handler, QUIET);
      while (Object.values(await insist(own, () => queue.counts())).some(Boolean)) await own.clock.wait(500);
    };
    await Promise.all(['ann', 'bob', 'cyd'].map((name) => run(name, service)));
    const { waiting } = await insist(store, () => store.queue('receipts').counts());
    return [Number((await insist(store, () => store.get('count'))).valueText), waiting];
  });
}

test(`each job's transaction applies exactly once in ${SEEDS} seeds`, async () => {
  const together = (_own, job, body) => job.transact(body);
  for (let seed = 1; seed <= SEEDS; seed += 1)
    assert.deepEqual(await countJobs(seed, together), [JOBS, JOBS], `seed ${seed}`);
});

test("the simulation catches a handler that commits its writes separately from the job's completion", async () => {
  const separately = (own, _job, body) => own.transact(body);
  for (let seed = 1; seed <= SEARCH_SEEDS; seed += 1) if ((await countJobs(seed, separately))[0] > JOBS) return;
  assert.fail('no job was counted twice');
});

test('job.transact rejects the condition option of store.transact, instead of ignoring it', () =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q', { attempts: 1 });
    await using lock = await store.lock('lock');
    await using _worker = queue.work((job) => job.transact((tx) => tx.put('k', ''), { if: lock.holds }), QUIET);
    await assert.rejects(queue.result(await queue.add(1)), /has no option "if"/);
  }));
