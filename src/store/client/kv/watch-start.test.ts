import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { op, open, RefusedError, UnavailableError } from '../../../exports/coterie.ts';
import { EmbeddedBackend } from '../../embedded/member/embedded.ts';
import { BackedStore } from '../../facade/backed-store.ts';
import { isIdempotent } from '../../machine/validate.ts';
import { outliving } from '../../recipes/embedded.fixture.ts';
import { take } from './take.fixture.ts';

const ANY_VALUE = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const ALL = { prefix: '' };
const keysOf = async (changes, count) => (await take(changes, count)).map(({ keyText }) => keyText);

/** Opens a store whose requests for the revision first wait for `beforeRead`, and whose writes then wait for `afterWrite`. */
async function openDelayed({ beforeRead, afterWrite = async () => {}, onStream = () => {} }) {
  const backend = await EmbeddedBackend.start(null, 'a');
  return new BackedStore({
    ...outliving(backend),
    call: (request, signal) =>
      request.type === 'txn' && isIdempotent(request)
        ? beforeRead().then(() => backend.call(request, signal))
        : backend.call(request, signal).finally(afterWrite),
    watch: (request, signal) => onStream() ?? backend.watch(request, signal),
    close: () => backend.close(),
  });
}

const STREAMS = {
  'a watch': [(store) => store.watch(ALL), (store, value) => store.put('k', `${value}`), ({ kv }) => kv.json()],
  "a collection's watch": [
    (store) => store.collection('c/', ANY_VALUE).watch(),
    (store, value) => store.collection('c/', ANY_VALUE).put('k', value),
    ({ value }) => value,
  ],
  'a subscription': [
    (store) => store.topic('t').subscribe(),
    (store, value) => store.topic('t').publish(value),
    ({ value }) => value,
  ],
};

for (const [name, [start, write, valueIn]] of Object.entries(STREAMS)) {
  test(`${name} delivers the writes made between the call and the start of iteration, and nothing earlier`, async () => {
    await using store = await open(':memory:');
    await write(store, 0);
    const items = start(store);
    for (const value of [1, 2]) await write(store, value);
    assert.deepEqual((await take(items, 2)).map(valueIn), [1, 2]);
  });

  test(`${name} delivers the writes that overtake its request for the start revision`, async () => {
    const reads = Promise.withResolvers();
    await using store = await openDelayed({ beforeRead: () => reads.promise });
    await write(store, 0);
    const items = start(store);
    for (const value of [1, 2]) await write(store, value);
    reads.resolve();
    assert.deepEqual((await take(items, 2)).map(valueIn), [1, 2]);
  });

  test(`${name} opens no stream and reports no error before iteration starts`, async () => {
    const streams = [];
    const beforeRead = () => Promise.reject(new RefusedError('permissionDenied', 'denied'));
    await using store = await openDelayed({ beforeRead, onStream: () => void streams.push('opened') });
    const items = start(store);
    await setImmediate();
    assert.deepEqual(streams, []);
    await assert.rejects(take(items, 1), { code: 'permissionDenied' });
  });
}

test('a watch waits for the response to an in-flight write that its start revision may already include', async () => {
  const [executed, responses] = [Promise.withResolvers(), Promise.withResolvers()];
  const afterWrite = () => executed.resolve() ?? responses.promise;
  await using store = await openDelayed({ beforeRead: () => executed.promise, afterWrite });
  const keys = keysOf(store.watch(ALL), 1);
  const put = store.put('first', '');
  await executed.promise;
  await setImmediate();
  responses.resolve();
  await put;
  await store.put('second', '');
  assert.deepEqual(await keys, ['first']);
});

test('a watch created during an outage delivers the later writes, made through any view of the store', async () => {
  let isDown = true;
  const beforeRead = async () => assert.ok(!isDown, new UnavailableError('not executed'));
  await using store = await openDelayed({ beforeRead });
  const changes = store.namespace('a/').watch(ALL);
  await setImmediate();
  isDown = false;
  await store.increment('a/counter');
  await store.namespace('a/').put('last', '');
  assert.deepEqual(await keysOf(changes, 2), ['counter', 'last']);
});

test('a watch delivers the deletes of a lease that is closed right after the watch is created', async () => {
  await using store = await openDelayed({ beforeRead: () => setTimeout(50) });
  const [lease, unused] = [await store.lease(60), await store.lease(60)];
  await store.put('leased', '', { lease });
  const changes = store.watch(ALL);
  await unused.close();
  await lease.close();
  await store.put('last', '');
  const [{ type, keyText }] = await take(changes, 1);
  assert.deepEqual([type, keyText], ['delete', 'leased']);
});

test('in an outage, the timeouts of closing a lease and of a pending watch request do not add up', async () => {
  const backend = await EmbeddedBackend.start(null, 'a');
  const timedOut = [];
  let isDown = false;
  const timeOut = async ({ type }) => {
    await setImmediate();
    timedOut.push(type);
    throw new UnavailableError('not executed');
  };
  await using store = new BackedStore({
    ...outliving(backend),
    call: (request, signal) => (isDown ? timeOut(request) : backend.call(request, signal)),
    close: () => backend.close(),
  });
  const lease = await store.lease(60);
  isDown = true;
  store.watch(ALL);
  await lease.close();
  assert.deepEqual(timedOut, ['txn']);
});

test("closing a lease deletes its keys even if a pending watch's request for its start revision is denied", async () => {
  const beforeRead = () => setTimeout(10).then(() => Promise.reject(new RefusedError('permissionDenied', 'denied')));
  await using store = await openDelayed({ beforeRead });
  const lease = await store.lease(60);
  await store.put('leased', '', { lease });
  store.watch(ALL);
  await lease.close();
  assert.equal(await store.get('leased'), null);
});

test('a no-op write does not make a watch start before the revision of its call', async () => {
  const reads = Promise.withResolvers();
  await using store = await openDelayed({ beforeRead: () => reads.promise });
  await store.put('earlier', '');
  const changes = store.watch(ALL);
  await store.delete('missing');
  await store.put('earlier', '', { ifAbsent: true });
  await store.commit({ success: [op.txn({ success: [op.delete('earlier')] })] });
  reads.resolve();
  const [change] = await take(changes, 1);
  assert.equal(change.type, 'delete');
});

test('a watch with `initial` yields the keys as they were at its call, and then their changes', async () => {
  await using store = await open(':memory:');
  await store.put('k', '1');
  const changes = store.watch('k', { initial: true });
  await store.put('k', '2');
  assert.deepEqual(
    (await take(changes, 2)).map(({ kv }) => kv.valueText),
    ['1', '2'],
  );
});

test('a second iteration over a watch starts at the time of that iteration', async () => {
  await using store = await open(':memory:');
  const changes = store.watch(ALL);
  await store.put('first', '');
  assert.deepEqual(await keysOf(changes, 1), ['first']);
  const keys = keysOf(changes, 1);
  await store.put('second', '');
  assert.deepEqual(await keys, ['second']);
});
