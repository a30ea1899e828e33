// Slow: the quick run omits this file.
/** Queues on a full store, with crashing handlers, lost responses and clocks that differ. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forever, numbersBelow } from '../../../../test/support/values.ts';
import { op, open, RefusedError, UnknownOutcomeError } from '../../../exports/coterie.ts';
import { calmCluster } from '../../client/calm.fixture.ts';
import { needsSpace } from '../../machine/validate.ts';
import { bytesOf } from './batches.ts';
import { withOwnDispatcher } from './dispatch/placement.fixture.ts';

const EMPTY = { waiting: 0, delayed: 0, active: 0, failed: 0 };

/** Refuses the transactions that a full store refuses, until the mock is restored. */
function fillStore(t, store) {
  const commit = store.commit.bind(store);
  return t.mock.method(store, 'commit', (txn, options) =>
    needsSpace(op.txn(txn)) ? Promise.reject(new RefusedError('noSpace', 'full')) : commit(txn, options),
  );
}

test('on a full store, jobs can be removed, running jobs continue, and the worker reports why it is blocked', (t) =>
  calmCluster(async ({ store }) => {
    const queue = withOwnDispatcher(store).queue('q', { attempts: 1 });
    const [seen, errors, jobs] = [[], [], new Map()];
    const handler = async (job) => {
      seen.push(job.value);
      jobs.set(job.value, job);
      if (job.value === 'fails') throw new Error('no');
      await store.clock.wait(5_000, job.signal);
    };
    await using worker = queue.work(handler, {
      concurrency: 2,
      onError: (error, job) => job ?? errors.push(error.code),
    });
    const add = (value, group) => queue.add(value, { id: value, group }).then(() => store.clock.wait(200));
    for (const job of [['fails'], ['runs'], ['first', 'g'], ['second', 'g'], ['backlog']]) await add(...job);
    const full = fillStore(t, store);
    assert.deepEqual([await queue.cancel('first'), await queue.cancel('backlog')], [true, true]);
    assert.equal(await queue.discard('fails'), 1);
    for (const id of ['first', 'backlog', 'fails']) assert.equal(await queue.get(id), null);
    await store.clock.wait(20_000);
    assert.deepEqual([jobs.get('first').signal.reason?.code, jobs.get('runs').signal.aborted], ['jobCancelled', false]);
    assert.deepEqual([errors, worker.signal.aborted], [['noSpace'], false]);
    full.mock.restore();
    await Promise.all(['runs', 'second'].map((id) => queue.result(id)));
    assert.deepEqual(seen, ['fails', 'runs', 'first', 'second']);
  }));

for (const isFull of [false, true]) {
  test(`a slow drain${isFull ? ' of a full store' : ''} removes jobs that change state during it, but not jobs added later`, (t) =>
    calmCluster(async ({ store, connect }) => {
      const queue = store.queue('q');
      const worker = store.queue('q', { rateLimit: { limit: 1, windowMs: 600_000 } }).work(() => {});
      await queue.result(await queue.add('takes the permit'));
      const job = (value) => ({ value, delayMs: 300 * value, ...(value % 2 === 0 && { group: `g${value % 20}` }) });
      const ids = await queue.addMany(numbersBelow(30).map(job));
      const code = queue.result(ids[0]).catch((error) => error.code);
      const admin = connect('admin');
      const commit = admin.commit.bind(admin);
      const later = [];
      admin.commit = async (txn, options) => {
        if (txn.success.length > 8) throw new RefusedError('tooManyOperations', 'too many');
        const result = await commit(txn, options);
        later.push(await queue.add('later', { group: 'g0' }));
        await store.clock.wait(700);
        return result;
      };
      if (isFull) fillStore(t, admin);
      assert.equal(await admin.queue('q').drain(), 30);
      assert.deepEqual(await queue.counts(), { ...EMPTY, waiting: later.length });
      assert.equal(await code, isFull ? 'jobNotFound' : 'jobCancelled');
      await worker.close();
      await using _unlimited = store.queue('q').work(() => {});
      await queue.result(later.at(-1));
    }));
}

test('a drain finishes under fake timers that never advance', async (t) => {
  t.mock.timers.enable();
  await using store = await open(':memory:');
  await store.queue('q').add(1);
  assert.equal(await store.queue('q').drain(), 1);
});

test('drain() removes a job that was delayed when it began, but not active or failed jobs that are requeued during it', (t) =>
  calmCluster(async ({ store, connect }) => {
    const queue = store.queue('q', { attempts: 1 });
    await queue.addMany(['failed', 'delayed', 'active'].map((id) => ({ id, value: 0 })));
    const handlers = {
      failed: () => assert.fail(),
      delayed: (job) => job.retryAfter(2_000),
      active: (job) => store.clock.wait(2_000).then(() => job.retryAfter(60_000)),
    };
    const worker = queue.work((job) => handlers[job.id](job), { onError: () => {} });
    await store.clock.wait(1_000);
    const admin = connect('admin');
    const commit = admin.commit.bind(admin);
    const { mock } = t.mock.method(admin, 'commit', async (txn) => {
      mock.restore();
      const result = await commit(txn);
      await store.clock.wait(2_000);
      await worker.close();
      await queue.retry('failed');
      return result;
    });
    assert.equal(await admin.queue('q').drain(), 1);
    assert.equal((await queue.get('delayed')).state, 'cancelled');
  }));

test('an unknown job id is reported as not found, never as completed', async () => {
  await using first = await open(':memory:');
  await using second = await open(':memory:');
  const id = await first.queue('q').add(1);
  assert.equal(await second.queue('q').get(id), null);
  await assert.rejects(second.queue('q').result(id), { code: 'jobNotFound' });
});

for (const [what, isSent] of [
  ['is committed', true],
  ['is lost', false],
]) {
  test(`done() rejects with unknownOutcome if its write ${what} and the lease then expires`, (t) =>
    calmCluster(async ({ store }) => {
      const queue = store.queue('q');
      await queue.add(1);
      const { promise, resolve } = Promise.withResolvers();
      const commit = store.commit.bind(store);
      const handler = async (job) => {
        if (job.attempt > 1) return;
        const loseResponse = async (txn) => {
          if (isSent) await commit(txn);
          await commit({
            success: [op.delete({ prefix: 'queue/q/_receipts/' }), op.delete({ prefix: 'queue/q/workers/' })],
          });
          await store.clock.wait(3_000);
          throw new UnknownOutcomeError('lost');
        };
        t.mock.method(store, 'commit', loseResponse, { times: 1 });
        resolve(await job.done(op.put('shipped', '')).catch(({ code }) => code));
      };
      await using _worker = queue.work(handler, { onError: () => {} });
      assert.equal(await promise, 'unknownOutcome');
      assert.equal((await store.get('shipped')) !== null, isSent);
    }));
}

for (const attempts of [1, 5]) {
  test(`only the job that kills its workers fails, and becomes a dead letter, with ${attempts} attempts`, () =>
    calmCluster(async ({ store, connect }) => {
      const options = { attempts, deadLetter: 'dead' };
      const queue = store.queue('q', options);
      await queue.addMany(['poison', ...numbersBelow(7)].map((value) => ({ value })));
      const ran = [];
      let crashes = 0;
      for (let life = 0; life < 8; life += 1) {
        const own = connect(`worker-${life}`);
        let isDead = false;
        const handler = async ({ value }) => {
          if (value === 'poison') {
            [isDead, crashes] = [true, crashes + 1];
            await own.close();
          }
          if (isDead) return forever();
          ran.push(value);
        };
        own.queue('q', options).work(handler, { concurrency: 8, ttlSeconds: 2, onError: () => {} });
        await store.clock.wait(5_000);
        await own.close();
      }
      assert.deepEqual(ran.sort(), numbersBelow(7));
      assert.equal(crashes, Math.max(attempts, 3));
      assert.deepEqual(await queue.counts(), { ...EMPTY, failed: 1 });
      const [failed] = await Array.fromAsync(queue.list('failed'));
      assert.deepEqual([failed.attempts, failed.host, failed.stack], [crashes, `worker-${crashes - 1}`, undefined]);
      assert.deepEqual(await Array.fromAsync(store.queue('dead').list('waiting'), ({ value }) => value), ['poison']);
    }));
}

test('long jobs that stalled twice block the queue only for a bounded time', () =>
  calmCluster(async ({ store, connect }) => {
    const queue = store.queue('q');
    await queue.addMany([{ value: 'long' }, { value: 'long' }]);
    const handler = async ({ value }) => (value === 'long' ? forever() : 'done');
    const work = (own) => own.queue('q').work(handler, { concurrency: 3, ttlSeconds: 2, onError: () => {} });
    for (const name of ['first', 'second']) {
      const own = connect(name);
      work(own);
      await store.clock.wait(5_000);
      await own.close();
    }
    await store.clock.wait(5_000);
    const id = await queue.add('short');
    const worker = work(store);
    await store.clock.wait(20_000);
    assert.deepEqual(await queue.counts(), { ...EMPTY, waiting: 2, active: 1 });
    await store.clock.wait(45_000);
    assert.equal((await queue.get(id)).result, 'done');
    await worker.close({ timeoutMs: 0 });
  }));

test("a group's jobs run in commit order even if each producer's clock is behind the previous one's", (t) =>
  calmCluster(async ({ store, connect }) => {
    const producers = numbersBelow(8).map((index) => {
      const own = connect(`producer-${index}`);
      t.mock.method(own.clock, 'date', () => new Date(store.clock.date().getTime() - index * 60_000));
      return own.queue('q');
    });
    for (const value of numbersBelow(24)) await producers[value % 8].add(value, { group: 'g' });
    const seen = [];
    await using _worker = store.queue('q').work(async ({ value }) => void seen.push(value), { concurrency: 4 });
    await store.clock.wait(10_000);
    assert.deepEqual(seen, numbersBelow(24));
  }));

test('many due retries with large progress values do not block a worker', () =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q', { backoffMs: 10_000 });
    await queue.addMany(numbersBelow(110).map((value) => ({ value, priority: 1 })));
    const fail = (job) => job.progress('x'.repeat(16_000)).then(() => Promise.reject(new Error('no')));
    const failing = queue.work(fail, { concurrency: 110, onError: () => {} });
    await store.clock.wait(5_000);
    await failing.close();
    await store.clock.wait(10_000);
    await using _worker = queue.work(async () => {}, { concurrency: 8, onError: assert.fail });
    await store.clock.wait(5_000);
    assert.deepEqual(await queue.counts(), EMPTY);
  }));

test('the backoff has a maximum, and jitter spreads the retries', () =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q', { attempts: 4, backoffMs: 10_000, backoffMaxMs: 15_000, backoffJitter: 0.5 });
    await queue.addMany(numbersBelow(20).map((value) => ({ value })));
    const starts = numbersBelow(20).map(() => []);
    const handler = ({ value }) => Promise.reject(starts[value].push(store.clock.now()));
    await using _worker = queue.work(handler, { concurrency: 20, onError: () => {} });
    await store.clock.wait(45_000);
    const delays = starts.map((times) => times[3] - times[2]);
    assert.ok(Math.min(...delays) >= 7_400 && Math.max(...delays) <= 15_500, String(delays));
    assert.ok(Math.max(...delays) - Math.min(...delays) > 3_000, String(delays));
  }));

test('list() does not show a job in the state of an earlier job with the same id', () =>
  calmCluster(async ({ store }) => {
    const queue = store.queue('q');
    await queue.addMany(['a', 'b'].map((id) => ({ value: `old ${id}`, id })));
    const listed = [];
    for await (const { value } of queue.list('waiting')) {
      listed.push(value);
      await queue.cancel('b');
      await queue.add('new b', { id: 'b', delayMs: 60_000 });
    }
    assert.deepEqual(listed, ['old a']);
  }));

test('the job of a dead worker is requeued although its progress nearly fills a request', (t) =>
  calmCluster(async ({ store, connect }) => {
    const queue = store.queue('q');
    const id = await queue.add(1);
    const dying = connect('dying');
    dying.queue('q').work((job) => job.progress('x'.repeat(8_000)).then(forever), { ttlSeconds: 2 });
    await store.clock.wait(1_000);
    await dying.close();
    const commit = store.commit.bind(store);
    t.mock.method(store, 'commit', (txn, options) =>
      bytesOf(op.txn(txn)) > 8_192
        ? Promise.reject(new RefusedError('requestTooLarge', 'large'))
        : commit(txn, options),
    );
    await using _worker = queue.work(async () => {}, { onError: () => {} });
    await store.clock.wait(10_000);
    assert.equal((await queue.get(id)).state, 'completed');
  }));

test("a group's next job starts after a cancellation on a full store, even if both were added as the dispatcher read the group", (t) =>
  calmCluster(async ({ store, connect }) => {
    const queue = connect('producer').queue('q');
    await queue.cancel(await queue.add('cancelled', { group: 'g' }));
    const commit = withOwnDispatcher(store).commit.bind(store);
    const jobs = ['first', 'second'].map((id) => ({ value: id, id, group: 'g' }));
    // The jobs arrive after the dispatcher has found the group's check request, just before it reads the group.
    t.mock.method(store, 'commit', async (txn, options) => {
      if (txn.success[0].type === 'txn') await queue.addMany(jobs.splice(0));
      return commit(txn, options);
    });
    const seen = [];
    await using _worker = store.queue('q').work(async ({ id, signal }) => {
      seen.push(id);
      if (id === 'first') await store.clock.wait(60_000, signal);
    });
    await store.clock.wait(2_000);
    const canceller = connect('canceller');
    fillStore(t, canceller);
    await canceller.queue('q').cancel('first');
    await store.clock.wait(10_000);
    assert.deepEqual(seen, ['first', 'second']);
  }));
