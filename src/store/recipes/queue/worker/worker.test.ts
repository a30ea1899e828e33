// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { op, open, RefusedError } from '../../../../exports/coterie.ts';
import { simulate } from '../../../../exports/testing.ts';
import { collectWarnings } from '../../../client/kv/warnings.fixture.ts';

async function firstFailed(store, queue) {
  while ((await queue.counts()).failed === 0) await store.clock.wait(5);
  return (await Array.fromAsync(queue.list('failed')))[0];
}

const cyclic = new Error('cyclic');
cyclic.cause = cyclic;
const revoked = Proxy.revocable({}, {});
revoked.revoke();

const THROWN = {
  'an error': [new Error('boom'), /^boom$/],
  'a string': ['no stock', /^no stock$/],
  'a symbol': [Symbol('odd'), /Symbol\(odd\)/],
  null: [null, /^null$/],
  'a plain object': [{ status: 429, message: 'slow down', request: { token: 'secret' } }, /429.*slow down(?!.*secret)/],
  'an object without a prototype': [Object.assign(Object.create(null), { reason: 'bare' }), /bare/],
  'an error with a cause': [new TypeError('fetch failed', { cause: new Error('refused') }), /^fetch failed: refused$/],
  'an AggregateError': [new AggregateError([new Error('one'), new Error('two')]), /^AggregateError: one; two$/],
  'an error whose message is an object': [Object.assign(new Error(), { message: { field: 'to' } }), /field: 'to'/],
  'an error of another realm': [runInNewContext('new Error("far")'), /^far$/],
  'an error that causes itself': [cyclic, /^cyclic$/],
  'a revoked proxy': [revoked.proxy, /cannot be read/],
  'an error of many megabytes': [new Error('x'.repeat(5e6)), /^x{1000}$/],
};

for (const [what, [thrown, expected]] of Object.entries(THROWN)) {
  test(`a job whose handler throws ${what} fails, and onError gets the value`, { timeout: 60_000 }, async () => {
    await using store = await open(':memory:');
    const queue = store.queue('q', { attempts: 1 });
    const id = await queue.add(1);
    const reported = [];
    const onError = (error, job) => void reported.push([error === thrown, job.id]);
    await using _worker = queue.work(() => Promise.reject(thrown), { onError });
    assert.match((await firstFailed(store, queue)).error, expected);
    assert.deepEqual(reported, [[true, id]]);
  });
}

test('without onError, a failure emits a warning, and its stack and cause are stored', async (t) => {
  const warnings = collectWarnings(t);
  await using store = await open(':memory:');
  const queue = store.queue('mail', { attempts: 1 });
  await queue.add(1, { id: 'welcome' });
  await using _worker = queue.work(async function sendMail() {
    throw new Error('not sent', { cause: new RangeError('too long') });
  });
  const failed = await firstFailed(store, queue);
  const { stack } = failed;
  assert.equal(JSON.parse(JSON.stringify(failed)).stack, stack);
  assert.match(stack, /^Error: not sent\n.*sendMail.*Caused by: RangeError: too long\n/s);
  const message = 'job "welcome" of queue "mail" failed at attempt 1 of 1: not sent: too long';
  assert.deepEqual(warnings, [{ message, type: 'Coterie', code: 'jobFailed', detail: stack }]);
});

test('if onError rethrows an error from after job.done(), the worker warns and continues', async (t) => {
  const warnings = collectWarnings(t);
  await using store = await open(':memory:');
  const queue = store.queue('q');
  for (const value of [1, 2]) await queue.add(value);
  const handler = async (job) => {
    await job.done(op.put(`done/${job.value}`, ''));
    throw new Error('late');
  };
  await using _worker = queue.work(handler, { onError: (error) => Promise.reject(error) });
  while (warnings.length < 2) await store.clock.wait(5);
  assert.match(warnings[0].message, /onError of queue "q" threw: late/);
  assert.equal(await store.count({ prefix: 'done/' }), 2);
});

test('a missing permission stops the worker, and is reported', async (t) => {
  await using store = await open(':memory:');
  t.mock.method(store, 'commit', () => Promise.reject(new RefusedError('permissionDenied', 'denied')));
  const reported = [];
  await using worker = store.queue('q').work(assert.fail, { onError: (...given) => void reported.push(given) });
  await once(worker.signal, 'abort');
  assert.deepEqual(reported, [[worker.signal.reason, undefined]]);
});

test('damaged keys block no other job', async () => {
  await using store = await open(':memory:');
  const time = '2020-01-01T00:00:00.000000Z';
  const damaged = [`waiting/${time}/gone`, `waiting/${time}/kept`, 'waiting/!', 'delayed/!/gone too', 'active/!'];
  await store.commit({ success: damaged.map((key) => op.put(`queue/q/${key}`, '{"attempts":"many"}')) });
  await store.put('queue/q/body/kept', '"kept"');
  const queue = store.queue('q');
  const id = await queue.add('healthy');
  const [ran, reported] = [[], []];
  const onError = ({ code }) => void reported.push(code);
  const worker = queue.work(async ({ value }) => void ran.push(value), { onError });
  await queue.result(id);
  await worker.close();
  assert.deepEqual(ran, ['kept', 'healthy']);
  assert.deepEqual(reported, Array(3).fill('jobNotFound'));
});

test('each job has its own signal, which is not aborted by job.done()', async () => {
  await using store = await open(':memory:');
  const queue = store.queue('q');
  for (const value of [1, 2]) await queue.add(value);
  const signals = new Set();
  const worker = queue.work(async (job) => {
    await job.done();
    if (!job.signal.aborted) signals.add(job.signal);
  });
  while (Object.values(await queue.counts()).some(Boolean)) await store.clock.wait(5);
  await worker.close();
  assert.equal(signals.size, 2);
});

test('a worker that lost its lease starts a job again only when the first handler has returned', async () => {
  await simulate({ seed: 1, faults: [] }, async (cluster) => {
    const store = cluster.connect('worker');
    const queue = store.queue('q');
    await queue.add(1);
    const events = [];
    const handler = async (job) => {
      events.push(`start ${job.attempt}`);
      if (job.attempt === 1) await store.clock.wait(60_000);
      events.push(`end ${job.attempt}${job.signal.aborted ? ', aborted' : ''}`);
      job.signal.throwIfAborted();
    };
    await using _worker = queue.work(handler, { concurrency: 2, ttlSeconds: 2, onError: () => {} });
    await cluster.store.clock.wait(3_000);
    cluster.simulation.pause('worker');
    await cluster.store.clock.wait(10_000);
    cluster.simulation.resume('worker');
    await cluster.store.clock.wait(70_000);
    assert.deepEqual(events, ['start 1', 'end 1, aborted', 'start 2', 'end 2']);
  });
});

test('a released job is started again only when its handler has returned', async () => {
  await simulate({ seed: 1, faults: [] }, async ({ store }) => {
    const queue = store.queue('q');
    await queue.add(1);
    const events = [];
    const handler = async (job) => {
      if (events.push('start') === 1) await job.release().then(() => store.clock.wait(5_000));
      events.push('end');
    };
    await using _worker = queue.work(handler, { concurrency: 2 });
    await store.clock.wait(10_000);
    assert.deepEqual(events, ['start', 'end', 'start', 'end']);
  });
});

test('a worker whose lease expires before it has registered gets a new lease', async (t) => {
  await using store = await open(':memory:');
  const grant = store.lease.bind(store);
  const expired = async (ttlSeconds) => {
    const lease = await grant(ttlSeconds);
    await lease.close();
    return { id: lease.id, signal: new AbortController().signal, close: () => lease.close() };
  };
  t.mock.method(store, 'lease', expired, { times: 1 });
  const queue = store.queue('q');
  await queue.add('job');
  const { promise, resolve, reject } = Promise.withResolvers();
  await using _worker = queue.work(async ({ value }) => resolve(value), { onError: reject });
  assert.equal(await promise, 'job');
});

test('under fake timers, a job runs exactly at its due time even if the monotonic clock is fractional', async (t) => {
  const realSetImmediate = setImmediate;
  const settle = () => new Promise((resolve) => realSetImmediate(resolve));
  const startMs = Date.parse('2030-01-01');
  t.mock.timers.enable({ now: startMs });
  await using store = await open(':memory:');
  let fraction = 0;
  t.mock.method(store.clock, 'now', () => Date.now() - startMs + fraction);
  const queue = store.queue('q');
  let ran = Promise.withResolvers();
  await using _worker = queue.work(async () => ran.resolve(true));
  for (let round = 0; round < 20; round += 1) {
    fraction = round / 29;
    await queue.add(round, { delayMs: 1_000 });
    await settle();
    ran = Promise.withResolvers();
    t.mock.timers.tick(1_000);
    for (let turn = 0; turn < 200; turn += 1) await settle();
    assert.equal(await Promise.race([ran.promise, false]), true, `round ${round}`);
  }
});

test("a write from the job's abort listener cannot overtake the retryAfter() that aborted it", () =>
  simulate({ seed: 1, members: 1, faults: [], shrink: false }, async ({ store }) => {
    const queue = store.queue('q');
    const id = await queue.add(null);
    const [postponed, released] = [Promise.withResolvers(), Promise.withResolvers()];
    await using _worker = queue.work((job) => {
      job.signal.addEventListener('abort', () => job.release().then(released.resolve, released.resolve));
      return job.retryAfter(60_000).then(postponed.resolve, postponed.reject);
    });
    await postponed.promise;
    assert.match((await released.promise).message, /already completed or released/);
    assert.equal((await queue.get(id)).state, 'delayed');
  }));
