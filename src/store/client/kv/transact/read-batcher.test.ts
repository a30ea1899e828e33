/** Tests how the reads of a transaction are batched into requests. */
import assert from 'node:assert/strict';
import { after, beforeEach, test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { z } from 'zod';
import { EmbeddedBackend } from '../../../embedded/member/embedded.ts';
import { BackedStore } from '../../../facade/backed-store.ts';
import { outliving } from '../../../recipes/embedded.fixture.ts';
import { RefusedError, UnavailableError } from '../errors.ts';

const backend = await EmbeddedBackend.start(null, 'a');
const other = new BackedStore(backend);
/** Runs before each request of `store`. */
let onRequest = (_) => {};
const store = new BackedStore({
  ...outliving(backend),
  async call(request, signal) {
    await onRequest(request);
    return backend.call(request, signal);
  },
});
after(() => other.close());
beforeEach(() => {
  onRequest = () => {};
  return other.delete({ all: true });
});

const times = (length, call) => Promise.all(Array.from({ length }, (_, at) => call(at)));
const keysIn = ({ success }) => success.map(({ key }) => String(Buffer.from(key)));
const User = z.object({ email: z.string(), age: z.number() });
const indexes = { email: { fields: ['email'], unique: true }, age: { fields: ['age'] } };

async function requestsOf(body) {
  const requests = [];
  onRequest = (request) => requests.push(request);
  await store.transact(body);
  return requests;
}

test('concurrent reads share requests, with duplicate keys removed', async () => {
  const requests = await requestsOf(async (tx) => {
    await times(600, (at) => tx.get(`k${at % 300}`));
    await times(20, (at) => tx.get(`k${290 + at}`));
  });
  assert.deepEqual(
    requests.map(({ success }) => success.length),
    [128, 128, 44, 10],
  );
});

test('all reads see the revision of the first, and few requests are in flight', async () => {
  await other.put('k999', 'before');
  const inFlight = { now: 0, most: 0 };
  onRequest = async (request) => {
    if (keysIn(request).includes('k0')) return;
    inFlight.now += 1;
    inFlight.most = Math.max(inFlight.most, inFlight.now);
    await other.put('k999', 'after');
    inFlight.now -= 1;
  };
  const read = await store.transact((tx) => times(1_000, (at) => tx.get(`k${at}`)));
  assert.deepEqual([read[999].valueText, inFlight.most], ['before', 4]);
});

test('reads that start while the first is in flight share the next request', async () => {
  const started = Promise.withResolvers();
  const requests = [];
  onRequest = (request) => requests.push(keysIn(request)) && started.promise;
  await store.transact(async (tx) => {
    const reads = [];
    for (const key of ['a', 'b', 'c']) {
      reads.push(tx.get(key));
      await setImmediate();
    }
    started.resolve();
    await Promise.all(reads);
  });
  assert.deepEqual(requests, [['a'], ['b', 'c']]);
});

test('a refused key fails only its own read, and an outage fails all without another request', async () => {
  await other.put('a', '');
  onRequest = (request) => {
    if (keysIn(request).includes('secret')) throw new RefusedError('permissionDenied', 'denied');
  };
  const outcomesOf = (tx, keys) =>
    Promise.all(
      keys.map((key) =>
        tx.get(key).then(
          (kv) => kv?.keyText ?? null,
          ({ code }) => code,
        ),
      ),
    );
  await store.transact(async (tx) => {
    assert.deepEqual(await outcomesOf(tx, ['secret', 'a']), ['permissionDenied', 'a']);
    await other.put('b', '');
    assert.deepEqual(await outcomesOf(tx, ['b', 'secret']), [null, 'permissionDenied']);
  });

  let requests = 0;
  onRequest = () => {
    requests += 1;
    throw new UnavailableError('down');
  };
  const outcomes = await store.transact((tx) => outcomesOf(tx, ['a', 'b']));
  assert.deepEqual([outcomes, requests], [['unavailable', 'unavailable'], 1]);
});

test('sixty indexed writes that are started together take a few requests', async () => {
  const users = store.collection('u/', User, { indexes });
  const user = (at, domain) => ({ email: `${at}@${domain}`, age: at });
  const countOf = async (collection, call) =>
    (await requestsOf((tx) => times(60, (at) => call(collection.in(tx), at)))).length;
  // The first write also checks that the collection is empty.
  assert.ok((await countOf(users, (joined, at) => joined.put(`${at}`, user(at, 'a')))) <= 5);
  assert.equal(await countOf(users, (joined, at) => joined.put(`${at}`, user(at, 'b'))), 2);
  assert.equal(await countOf(users, (joined, at) => void joined.put(`${at}`, user(at, 'c'))), 2);
  assert.equal(await countOf(users, (joined, at) => joined.update(`${at}`, (old) => ({ ...old, age: 1 }))), 4);
  const undeclared = store.collection('u/', User, { indexes: {} });
  assert.equal(await countOf(undeclared, (joined, at) => joined.put(`${at}`, user(at, 'd'))), 3);
  assert.equal((await users.index('email').get('59@d')).key, '59');
  assert.equal(await countOf(users, (joined, at) => joined.delete(`${at}`)), 2);
  assert.equal(await countOf(users, (joined, at) => joined.put(`${at}`, user(at, 'e'), { ifAbsent: true })), 2);

  const plain = store.collection('p/', User);
  assert.equal(await countOf(plain, (joined, at) => joined.put(`${at}`, user(at, 'a'), { ifAbsent: true })), 2);
  // These puts read only the definitions.
  assert.equal(await countOf(plain, (joined, at) => joined.put(`${at}`, user(at, 'b'))), 2);
});

test('a batch of updateMany reads its unique rows together', async () => {
  const users = store.collection('u/', User, { indexes });
  await store.transact((tx) => times(120, (at) => users.in(tx).put(`${at}`, { email: `${at}`, age: at })));
  let requests = 0;
  onRequest = () => {
    requests += 1;
  };
  assert.equal(await users.updateMany({ all: true }, (user) => ({ ...user, email: `${user.email}@a` })), 120);
  assert.ok(requests < 30, `${requests} requests`);
});

test('of two puts with one unique value that are started together, the later is refused', async () => {
  const users = store.collection('u/', User, { indexes });
  const outcomes = await store.transact((tx) =>
    times(2, (at) =>
      users
        .in(tx)
        .put(`${at}`, { email: 'same', age: at })
        .catch(({ code }) => code),
    ),
  );
  assert.deepEqual(outcomes, [true, 'uniqueViolation']);
});
