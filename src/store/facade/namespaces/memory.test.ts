import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { open } from '../../../exports/coterie.ts';
import { calm } from '../../client/calm.fixture.ts';
import { EmbeddedBackend } from '../../embedded/member/embedded.ts';
import { BackedStore } from '../backed-store.ts';

setFlagsFromString('--expose-gc');
const gc = runInNewContext('gc');
const anyValue = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } } as const;

/** A weak reference keeps its target until the next turn of the event loop, and finalizers run a turn after that. */
async function collectGarbage(): Promise<void> {
  for (let round = 0; round < 3; round += 1) {
    await setImmediate();
    gc();
  }
  await setImmediate();
}

async function useAndDrop(store, prefix, use): Promise<WeakRef<object>> {
  const view = store.namespace(prefix);
  await use(view);
  return new WeakRef(view);
}

test('a namespace with nothing running is freed once the program drops it', async () => {
  await using store = await open(':memory:');
  const dropped = await useAndDrop(store, 'a/', async (view) => {
    await view.put('k', 'v', { ttlMs: 60_000 });
    await view.collection('c/', anyValue).put('1', {});
    await view.transact((tx) => view.queue('q').in(tx).add(1));
  });
  await collectGarbage();
  assert.equal(dropped.deref(), undefined);
  assert.equal((await store.namespace('a/').get('k')).valueText, 'v');
});

test('the overlap check of bulk deletes forgets old garbage-collected namespaces, but not one that was opened again', async () => {
  await using store = await open(':memory:');
  const outer = store.collection('', anyValue);
  for (const prefix of ['dropped/', 'reopened/']) await useAndDrop(store, prefix, () => {});
  await setImmediate();
  gc();
  const reopened = store.namespace('reopened/'); // before the finalizer of the first view has run
  await collectGarbage();
  for (let tenant = 0; tenant < 1_500; tenant += 1) store.namespace(`t/${tenant}/`);
  await collectGarbage();
  assert.equal(await outer.deleteMany({ prefix: 'dropped/' }), 0);
  await assert.rejects(outer.deleteMany({ prefix: 'reopened/' }), { code: 'invalidArgument' });
  assert.equal(store.namespace('reopened/'), reopened);
});

test('a dropped namespace keeps its worker and its watch until it is closed', async () => {
  await using store = await open(':memory:');
  const change = store.namespace('t/watched/').watch('k')[Symbol.asyncIterator]().next();
  const dropped = await useAndDrop(store, 't/worked/', (view) => void view.queue('q').work(() => 'done'));
  await collectGarbage();
  const queue = store.namespace('t/worked/').queue('q');
  assert.equal(store.namespace('t/worked/'), dropped.deref());
  assert.equal(await queue.result(await queue.add(1)), 'done');
  await Promise.all([assert.rejects(change, { code: 'closed' }), store.namespace('t/').close()]);
});

test('a dropped namespace keeps its shared leases until they expire', async (t) => {
  const backend = await EmbeddedBackend.start(null, 'a');
  await using store = new BackedStore(Object.defineProperty(backend, 'takesTtls', { value: false }));
  const dropped = await useAndDrop(store, 'a/', (view) => view.put('k', '', { ttlMs: 60_000 }));
  await collectGarbage();
  assert.notEqual(dropped.deref(), undefined);

  const now = store.clock.now.bind(store.clock);
  t.mock.method(store.clock, 'now', () => now() + 120_000);
  for (const prefix of ['b/', 'c/']) await store.namespace(prefix).put('k', '', { ttlMs: 60_000 });
  t.mock.reset(); // the mock's record of its calls would keep their callers
  await collectGarbage();
  assert.equal(dropped.deref(), undefined);
});

test('a rate limiter keeps its count after its namespace is garbage-collected or closed, and then reopened', async (t) => {
  await using store = await open(':memory:');
  const take = (view) => view.rateLimiter('api', { limit: 2, windowMs: 600_000 }).take();
  const dropped = await useAndDrop(store, 'a/', take);
  await take(store.namespace('b/'));
  await collectGarbage();
  assert.equal(dropped.deref(), undefined);
  const commit = t.mock.method(store.namespace('a/'), 'commit');
  assert.deepEqual([(await take(store.namespace('a/'))).remaining, commit.mock.callCount()], [0, 1]);

  await store.namespace('a/').close();
  assert.equal((await take(store.namespace('a/'))).allowed, false);
});

test("a closed namespace's rate limiter takes no permit through the namespace that was opened since", async () => {
  await using store = await open(':memory:');
  const limiter = () => store.namespace('a/').rateLimiter('api', { limit: 2, windowMs: 600_000 });
  const closed = limiter();
  await store.namespace('a/').close();
  await limiter().take();
  await assert.rejects(closed.take(), { code: 'closed' });
  assert.equal((await limiter().take()).allowed, true);
});

test('a simulation frees no namespace, so that its runs do not depend on the garbage collector', async () => {
  let simulated: unknown;
  let dropped: WeakRef<object>;
  await calm(async ({ store }) => {
    simulated = store;
    dropped = await useAndDrop(store, 'a/', () => {});
  });
  await collectGarbage();
  assert(simulated !== undefined && dropped.deref() !== undefined);
});
