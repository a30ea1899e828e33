// Slow: the quick run omits this file.
/** Handlers whose store calls fail in an outage, while their worker keeps its lease. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { simulate } from '../../../../../exports/testing.ts';
import { UnavailableError } from '../../../../client/kv/errors.ts';
import { asOutageOf } from '../../../../client/kv/outage-errors.ts';
import { withOwnDispatcher } from '../../dispatch/placement.fixture.ts';

const WORKER = { onError() {}, ttlSeconds: 600 };
const MINUTE_MS = 60_000;
const run = (faults, program) => simulate({ seed: 1, members: 1, faults, shrink: false, withinMs: 1e6 }, program);
const pause = (node) => ({ type: 'pause', atMs: 2_000, forMs: 12_000, nodes: [node] });
const untilLost = (store, { signal }) => store.clock.wait(MINUTE_MS, signal);
const unanswered = (store) => Promise.reject(asOutageOf(store, new UnavailableError('injected')));

/** Runs each handler as a job's only attempt, and returns the names of those whose job has failed for good. */
async function failedAmong(store, handlers) {
  const queue = store.queue('q', { attempts: 1 });
  const ids = await queue.addMany(Object.keys(handlers).map((value) => ({ value })));
  const thrownBy = new Set(Object.keys(handlers));
  const handle = async ({ attempt, value }) => {
    if (attempt > 1) return;
    const cleanedUp = store.clock.wait(25_000);
    try {
      await handlers[value]();
      thrownBy.delete(value);
    } finally {
      await cleanedUp;
    }
  };
  await using _worker = queue.work(handle, { ...WORKER, concurrency: ids.length });
  await Promise.allSettled(ids.map((id) => queue.result(id)));
  assert.deepEqual([...thrownBy], Object.keys(handlers));
  return (await Array.fromAsync(queue.list('failed'), ({ value }) => value)).sort();
}

test('after a store pause, only errors caused by the pause cost no attempt', () =>
  run([pause('a')], async ({ store, connect }) => {
    const other = connect('other');
    const inPause = (call) => () => store.clock.wait(3_000).then(call);
    const excused = {
      read: inPause(() => store.get('k')),
      write: inPause(() => store.put('k', '')),
      ttl: inPause(() => store.put('k', '', { ttlMs: 5_000 })),
      transact: inPause(() => store.transact((tx) => tx.increment('n'))),
      addMany: inPause(() => store.queue('next').addMany(Array(101).fill({ value: 1 }))),
      lock: () => store.lock('lock', (lock) => untilLost(store, lock)),
      lease: async () => untilLost(store, await store.lease(5)),
      proclaim: async () => {
        const term = await store.elect('leader', { ttlSeconds: 2 });
        await store.clock.wait(22_000);
        await term.proclaim('late');
      },
    };
    const charged = {
      closedLease: async () => {
        const lease = await store.lease(5);
        await lease.close();
        lease.signal.throwIfAborted();
      },
      notKeptAlive: async () => untilLost(store, await store.lease(5, { keepAlive: false })),
      otherLease: async () => untilLost(store, await other.lease(5)),
      otherStore: inPause(() => other.get('k')),
      refusal: () => store.get('k', { revision: 1e9 }),
    };
    assert.deepEqual(await failedAmong(store, { ...excused, ...charged }), Object.keys(charged));
  }));

test("outage errors cost no attempt, whichever view of the queue's store they came through", () =>
  run([pause('a')], async ({ store, connect }) => {
    const [sibling, other] = [store.namespace('b/'), connect('other').namespace('a/')];
    const readInPause = (view) => () => store.clock.wait(3_000).then(() => view.get('k'));
    const handlers = {
      root: readInPause(store),
      sibling: readInPause(sibling),
      siblingLock: () => sibling.lock('lock', (lock) => untilLost(store, lock)),
      otherStore: readInPause(other),
    };
    assert.deepEqual(await failedAmong(store.namespace('a/'), handlers), ['otherStore']);
  }));

test('losing a lock because the handler blocked the event loop uses up the attempt', () =>
  run([pause('own')], async ({ connect }) => {
    const own = connect('own');
    assert.deepEqual(await failedAmong(own, { lock: () => own.lock('l', (lock) => untilLost(own, lock)) }), ['lock']);
  }));

test('an error from a revoked lease uses up the attempt', () =>
  run([], async ({ store }) => {
    const revoked = async () => {
      const lease = await store.lease(5);
      await store.queryLeases({ type: 'leaseRevoke', id: lease.id });
      await untilLost(store, lease);
    };
    assert.deepEqual(await failedAmong(store, { revoked }), ['revoked']);
  }));

/** Runs a new worker for two seconds, with its wall clock advanced by `minutes`. */
async function workAt(t, { store, connect }, minutes, handler = unanswered) {
  const own = withOwnDispatcher(connect(`at-${minutes}`));
  t.mock.method(own.clock, 'date', () => new Date(store.clock.date().getTime() + minutes * MINUTE_MS));
  await using _worker = own.queue('q', { attempts: 2, backoffMs: 10 }).work((job) => handler(own, job), WORKER);
  await store.clock.wait(2_000);
}

test('the hour of free outage retries and their backoff persist across workers, and retry() resets them', (t) =>
  run([], async (world) => {
    const queue = world.store.queue('q');
    const id = await queue.add(null, { group: 'g' });
    const statusAt = async (minutes) => {
      await workAt(t, world, minutes);
      const { state, attempts, error } = await queue.get(id);
      return [state, attempts, error];
    };
    assert.deepEqual(await statusAt(0), ['delayed', 2, 'injected']);
    assert.deepEqual(await statusAt(59), ['delayed', 3, 'injected']);
    assert.deepEqual(await statusAt(61), ['failed', 5, 'injected']);
    await queue.retry(id);
    assert.deepEqual(await statusAt(62), ['delayed', 2, 'injected']);
  }));

test('a later outage gets a new hour of free retries, once an attempt has ended for another reason', (t) =>
  run([], async (world) => {
    const queue = world.store.queue('q');
    const id = await queue.add(null);
    await workAt(t, world, 0);
    await workAt(t, world, 1, (_, job) => job.retryAfter(MINUTE_MS));
    await workAt(t, world, 100);
    assert.equal((await queue.get(id)).state, 'delayed');
  }));

test('a cron run keeps its scheduled time through more outage retries than its attempt limit', () =>
  run([], async ({ store }) => {
    const times = [];
    const work = ({ at }) => times.push(at.getTime()) < 7 && unanswered(store);
    await using _cron = await store.cron('c', '*/5 * * * * *', work, WORKER);
    while (times.length < 7) await store.clock.wait(1_000);
    assert.equal(new Set(times.slice(0, 7)).size, 1);
  }));
