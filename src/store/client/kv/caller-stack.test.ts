import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { describe, it } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { isCoterieError, LeaseLostError, open, RefusedError, type Store } from '../../../exports/coterie.ts';
import { EmbeddedBackend } from '../../embedded/member/embedded.ts';
import { BackedStore } from '../../facade/backed-store.ts';
import { outliving } from '../../recipes/embedded.fixture.ts';
import type { Backend } from '../backends/backend.ts';

const anything = { '~standard': { version: 1, vendor: 'test', validate: (value: unknown) => ({ value }) } } as const;

async function first(items: AsyncIterable<unknown>): Promise<void> {
  for await (const _ of items) return;
}

const CALLS: Record<string, (store: Store) => Promise<unknown>> = {
  get: (store) => store.get('k'),
  getMany: (store) => store.getMany(['k']),
  'put with a TTL': (store) => store.put('k', '1', { ttlMs: 60_000 }),
  increment: (store) => store.increment('k'),
  range: (store) => first(store.range({ prefix: 'k' })),
  watch: (store) => first(store.watch('k')),
  transact: (store) => store.transact((tx) => Promise.all([tx.get('a'), tx.get('b')])),
  'transact with a range': (store) =>
    store.transact((tx) => Promise.all([first(tx.range({ prefix: 'k' })), tx.get('b')])),
  'tx.increment': (store) => store.transact(async (tx) => await tx.increment('k')),
  lock: (store) => store.lock('lock', () => {}),
  leaders: (store) => first(store.leaders('election')),
  queues: (store) => store.queues(),
  cron: (store) => store.cron(randomUUID(), '0 3 * * *', () => {}),
  triggerCron: (store) => store.triggerCron('cron'),
  addMany: (store) => store.queue('mail').addMany([{ value: 1 }]),
  result: (store) => store.queue('mail').result('id'),
  list: (store) => first(store.queue('mail').list('waiting')),
  take: (store) => store.rateLimiter('logins', { limit: 9, windowMs: 1_000 }).take(),
  publish: (store) => store.topic('news').publish(1),
  subscribe: (store) => first(store.topic('news').subscribe()),
  update: (store) => store.collection('c/', anything).update('k', () => 1),
  'collection.list': (store) => first(store.collection('c/', anything).list()),
};

/** Once `isFailing` holds, rejects every request with the same error, from a later turn of the event loop. */
function failing(backend: Backend, error: Error, isFailing = () => true): Backend {
  const fail = (): Promise<never> => setImmediate().then(() => Promise.reject(error));
  return { ...outliving(backend), call: (request, signal) => (isFailing() ? fail() : backend.call(request, signal)) };
}

async function firstCaller(call: () => Promise<unknown>): Promise<void> {
  await call();
}

async function secondCaller(call: () => Promise<unknown>): Promise<void> {
  await call();
}

async function assertShowsEachCaller(call: () => Promise<unknown>, code: string): Promise<void> {
  await Promise.all([
    assert.rejects(firstCaller(call), { code, stack: /^(?!.*secondCaller).*firstCaller/s }),
    assert.rejects(secondCaller(call), { code, stack: /^(?!.*firstCaller).*secondCaller/s }),
  ]);
}

describe('the stack of an error', () => {
  for (const [name, call] of Object.entries(CALLS)) {
    it(`shows each caller of ${name}, although one failure rejects both`, async (t) => {
      const backend = await EmbeddedBackend.start(null, 'a');
      t.after(() => backend.close());
      const error = Object.freeze(new RefusedError('permissionDenied', 'denied'));
      await using store = new BackedStore(failing(backend, error));
      await assertShowsEachCaller(() => call(store), 'permissionDenied');
      await store.close();
      await assertShowsEachCaller(() => call(store), 'closed');
    });
  }

  for (const method of ['done', 'release'] as const) {
    it(`shows the handler that called job.${method}()`, async (t) => {
      const backend = await EmbeddedBackend.start(null, 'a');
      t.after(() => backend.close());
      let isFailing = false;
      const error = new RefusedError('permissionDenied', 'denied');
      await using store = new BackedStore(failing(backend, error, () => isFailing));
      const thrown = Promise.withResolvers<void>();
      const rejects = assert.rejects(thrown.promise, { stack: /firstCaller/ });
      await store.queue('mail').add(1);
      await using _worker = store.queue('mail').work(
        async (job) => {
          isFailing = true;
          await firstCaller(() => job[method]()).then(thrown.resolve, thrown.reject);
        },
        { onError: () => {} },
      );
      await rejects;
    });
  }

  it('shows the callers of calls that close() interrupts', async () => {
    const store = await open(':memory:');
    const checked = assertShowsEachCaller(() => first(store.watch('k')), 'closed');
    await store.close();
    await checked;
  });

  it("leaves abort reasons and the application's errors as they are", async () => {
    await using store = await open(':memory:');
    const reason = new LeaseLostError(1n, 'it was closed');
    const { stack } = reason;
    const { stackTraceLimit } = Error;
    await using _held = await store.lock('held');
    const aborted = new AbortController();
    const { signal } = aborted;
    const fail = (): never => {
      throw reason;
    };
    const outcomes = Promise.allSettled([
      store.put('k', '', { signal, ttlMs: 60_000 }),
      first(store.watch('other', { signal })),
      store.lock('held', { signal }),
      store.queue('mail').result('id', { signal }),
      store.lock('free', fail),
      store.transact(fail),
    ]);
    aborted.abort(reason);
    for (const outcome of await outcomes) assert.equal(outcome.status === 'rejected' && outcome.reason, reason);
    assert.equal(reason.stack, stack);
    await assert.rejects(store.get(''), (error) => isCoterieError(error, 'invalidArgument'));
    assert.equal(Error.stackTraceLimit, stackTraceLimit);
  });
});
