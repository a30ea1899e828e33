// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from '../../../../../exports/testing.ts';
import { startFault } from '../../../../../runtimes/sim/faults.ts';
import { UnavailableError, UnknownOutcomeError } from '../../../../client/kv/errors.ts';
import { withOwnDispatcher } from '../../dispatch/placement.fixture.ts';
import { LIMITS } from '../../limits.ts';

const QUIET = { onError() {} };
const run = (faults, program) => simulate({ seed: 1, members: 1, faults, shrink: false, withinMs: 1e6 }, program);
const jobs = (values) => values.map((value) => ({ value }));
const failedIn = (queue) => Array.fromAsync(queue.list('failed'), ({ value }) => value);
const cut = (atMs, ...names) => ({
  type: 'partition',
  atMs,
  forMs: 12_000,
  links: names.flatMap((name) => [
    ['a', name],
    [name, 'a'],
  ]),
});

const OUTAGES = {
  'the store restarts': { type: 'crash', atMs: 5_000, forMs: 12_000, nodes: ['a'] },
  'the store pauses for a minute': { type: 'pause', atMs: 5_000, forMs: 60_000, nodes: ['a'] },
  'both workers are cut off': cut(5_000, 'one', 'two'),
  'one worker is cut off': cut(6_500, 'one'),
};
const HANDLERS = {
  'obeys its signal': (own, job) => own.clock.wait(20_000, job.signal),
  'ignores its signal': (own) => own.clock.wait(20_000),
  'hides the reason': (own, job) => own.clock.wait(20_000, job.signal).catch(() => Promise.reject(new Error('killed'))),
  'ends meanwhile': (own) => own.clock.wait(7_000),
  'transacts meanwhile': (own, job) => own.clock.wait(6_500).then(() => job.transact((tx) => tx.increment(job.id))),
};

for (const [what, fault] of Object.entries(OUTAGES)) {
  test(`no job loses its only attempt when ${what}`, () =>
    run([fault], async ({ store, connect }) => {
      const clients = ['one', 'two'].map(connect);
      const check = async ([name, handler], ttlSeconds) => {
        const queueOf = (own) => own.queue(`${name} ${ttlSeconds}`, { attempts: 1 });
        const id = await queueOf(store).add(null);
        await using workers = new AsyncDisposableStack();
        for (const own of clients) {
          workers.use(queueOf(own).work((job) => handler(own, job), { ...QUIET, ttlSeconds }));
          await store.clock.wait(500);
        }
        await assert.doesNotReject(queueOf(store).result(id), name);
      };
      await Promise.all(Object.entries(HANDLERS).flatMap((each) => [check(each, 10), check(each, 30)]));
    }));
}

test("a timeout or the handler's own error uses up the attempt, even during an outage", () =>
  run([cut(1_000, 'one')], async ({ store, connect }) => {
    const own = connect('one');
    const check = async (name, options, handler) => {
      const id = await store.queue(name).add(null, options);
      await using _worker = own.queue(name, { attempts: 1 }).work((job) => job.attempt === 1 && handler(), QUIET);
      await assert.rejects(store.queue(name).result(id), { code: 'jobFailed' });
    };
    await Promise.all([
      check('slow', { timeoutMs: 2_000 }, () => own.clock.wait(5_000)),
      check('wrong', {}, () => own.clock.wait(2_000).then(assert.fail)),
    ]);
  }));

test('a job taken over by another worker during an outage keeps all its attempts', () =>
  run([cut(3_000, 'one')], async ({ store, connect }) => {
    const id = await store.queue('q').add(null);
    const work = (own) =>
      own.queue('q', { attempts: 2 }).work((job) => own.clock.wait(20_000, job.signal).then(assert.fail), QUIET);
    await using _one = work(connect('one'));
    await store.clock.wait(500);
    await using _two = work(store);
    await assert.rejects(store.queue('q').result(id), /failed at attempt 3/);
  }));

test('jobs are not isolated as crash suspects after their workers were partitioned in turn', () =>
  run([cut(3_000, 'one'), cut(33_000, 'two')], async ({ store, connect }) => {
    await store.queue('q').addMany(jobs([1, 2, 3, 4]));
    const work = (own) =>
      own.queue('q').work((job) => own.clock.wait(60_000, job.signal), { ...QUIET, concurrency: 4 });
    await using _one = work(connect('one'));
    await store.clock.wait(500);
    await using _two = work(connect('two'));
    await store.clock.wait(55_000);
    const attempts = await Array.fromAsync(store.queue('q').list('active'), ({ attempts }) => attempts);
    assert.deepEqual(attempts, [3, 3, 3, 3]);
  }));

for (const names of [['one'], ['one', 'two']]) {
  test(`a job that always blocks the event loop beyond the TTL fails, and other jobs do not, on ${names.length} workers`, () =>
    run([], async ({ store, connect, simulation }) => {
      const queue = store.queue('q');
      const ids = await queue.addMany(jobs(['blocks', 1, 2, 3]));
      await using workers = new AsyncDisposableStack();
      for (const name of names) {
        const own = connect(name);
        const handler = ({ value, signal }) => {
          if (value === 'blocks')
            startFault(simulation, { type: 'pause', nodes: [name], atMs: simulation.nowMs, forMs: 12_000 });
          return own.clock.wait(15_000, signal);
        };
        workers.use(own.queue('q', { attempts: 1 }).work(handler, { ...QUIET, concurrency: 4 }));
      }
      await Promise.allSettled(ids.map((id) => queue.result(id)));
      assert.deepEqual(await failedIn(queue), ['blocks']);
    }));
}

test('one of two workers keeps taking new jobs while hundreds of crash suspects wait', () =>
  run([], async ({ store, connect }) => {
    const queue = store.queue('q');
    await queue.addMany(jobs(Array(300).fill('long')));
    const handler = ({ value }) => (value === 'long' ? new Promise(() => {}) : value);
    const work = (own) => own.queue('q').work(handler, { ...QUIET, concurrency: 300, ttlSeconds: 2 });
    for (const own of ['first', 'second'].map(connect)) {
      work(own);
      await store.clock.wait(4_000);
      await own.close();
    }
    const workers = [work(store), work(store)];
    await store.clock.wait(4_000);
    const ids = await queue.addMany(jobs([1, 2, 3, 4]));
    await store.clock.wait(500);
    assert.deepEqual(await Promise.all(ids.map(async (id) => (await queue.get(id)).result)), [1, 2, 3, 4]);
    assert.equal((await queue.counts()).active, 2);
    await Promise.all(workers.map((worker) => worker.close({ timeoutMs: 0 })));
  }));

test('a busy newer worker eventually takes the crash suspects if the older worker has no free slot', () =>
  run([], async ({ store, connect }) => {
    const [queue, forever] = [store.queue('q'), () => new Promise(() => {})];
    const handler = ({ value }) => value ?? forever();
    await queue.add(null);
    const older = queue.work(handler, QUIET);
    await store.clock.wait(500);
    await queue.addMany(jobs([1, 2, 3]));
    for (const own of ['first', 'second'].map(connect)) {
      own.queue('q').work(forever, { ...QUIET, concurrency: 3, ttlSeconds: 2 });
      await store.clock.wait(4_000);
      await own.close();
    }
    await queue.add(null, { priority: 1 });
    const newer = queue.work(handler, { ...QUIET, concurrency: 10 });
    await store.clock.wait(50_000);
    assert.equal((await queue.counts()).waiting, 3);
    await store.clock.wait(20_000);
    assert.equal((await queue.counts()).waiting, 0);
    await Promise.all([older, newer].map((worker) => worker.close({ timeoutMs: 0 })));
  }));

test('in an outage, close() waits for at most one request timeout', () =>
  run([{ ...cut(1_000, 'one'), forMs: 100_000 }], async ({ store, connect }) => {
    const worker = connect('one')
      .queue('q')
      .work(() => {}, QUIET);
    await store.clock.wait(11_000);
    const startMs = store.clock.now();
    await worker.close();
    assert.ok(store.clock.now() - startMs <= 7_000);
  }));

test("none of a dead worker's three jobs loses its only attempt if requeuing them fails partway", (t) => {
  t.mock.property(LIMITS, 'batchBytes', 1);
  return run([], async ({ store, connect }) => {
    const [queue, dead, own] = [store.queue('q'), connect('dead'), withOwnDispatcher(connect('own'))];
    await queue.addMany(jobs([1, 2, 3]));
    dead.queue('q').work(() => new Promise(() => {}), { ...QUIET, concurrency: 3, ttlSeconds: 2 });
    await store.clock.wait(500);
    await dead.close();
    const commit = own.commit.bind(own);
    let hasFailed = false;
    t.mock.method(own, 'commit', async (txn) => {
      const { active } = await queue.counts();
      if (hasFailed || active > 1) return commit(txn);
      hasFailed = true;
      throw new UnavailableError('injected');
    });
    await using _worker = own.queue('q', { attempts: 1 }).work(() => {}, QUIET);
    await store.clock.wait(10_000);
    assert.deepEqual(await queue.counts(), { waiting: 0, delayed: 0, active: 0, failed: 0 });
  });
});

test('close() resolves once the worker finds that a claim with an unknown outcome took no job', (t) =>
  run([], async ({ store, connect }) => {
    const own = withOwnDispatcher(connect('own'));
    const worker = own.queue('q').work(() => {}, QUIET);
    await store.clock.wait(500);
    let isClosed = false;
    const loseClaim = async () => {
      void worker.close().then(() => {
        isClosed = true;
      });
      throw new UnknownOutcomeError('injected');
    };
    t.mock.method(own, 'commit').mock.mockImplementationOnce(loseClaim);
    await store.queue('q').add(null);
    await store.clock.wait(2_000);
    assert.ok(isClosed);
  }));
