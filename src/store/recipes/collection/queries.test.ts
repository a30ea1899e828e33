/** Every call that selects entries must apply a selection option, reject it or warn about it, and never ignore it. */
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { z } from 'zod';
import { StoreRequest } from '../../api/command_pb.ts';
import { UnavailableError } from '../../client/kv/errors.ts';
import { EmbeddedBackend } from '../../embedded/member/embedded.ts';
import { BackedStore } from '../../facade/backed-store.ts';
import { DEFAULT_REQUEST_LIMITS } from '../../machine/validate.ts';
import { outliving } from '../embedded.fixture.ts';

const backend = await EmbeddedBackend.start(null, 'a');
let requests = 0;
let valueBytes = 0;
const bytesIn = (response) =>
  (response.kvs ?? []).reduce((sum, { value }) => sum + value.length, 0) +
  (response.responses ?? []).reduce((sum, inner) => sum + bytesIn(inner), 0);
const store = new BackedStore({
  ...outliving(backend),
  async call(request, signal) {
    requests += 1;
    const response = await backend.call(request, signal);
    valueBytes += bytesIn(response);
    return response;
  },
});
after(() => backend.close());

const Note = z.object({ owner: z.string(), text: z.string().optional() });
const indexes = { owner: { fields: ['owner'] } };
const notes = store.collection('notes/', Note, { indexes });
for (const key of ['ada/1', 'ada/2', 'bob/1']) await notes.put(key, { owner: key.slice(0, 3) });

const keysOf = (entries) => Array.fromAsync(entries, ({ key }) => key);
async function watched(query) {
  const keys = [];
  for await (const { key } of notes.watch({ initial: true, ...query })) if (keys.push(key) === 2) return keys;
}
const QUERIES = [
  (query) => keysOf(notes.list(query)),
  (query) => store.transact((tx) => keysOf(notes.in(tx).list(query))),
  watched,
  ...['page', 'count'].flatMap((call) => [
    (query) => notes[call](query),
    (query) => store.transact((tx) => notes.in(tx)[call](query)),
  ]),
];

async function costOf(work) {
  [requests, valueBytes] = [0, 0];
  return { result: await work(), requests, valueBytes };
}

test('every key-order query rejects "where", and a Date as a bound', async () => {
  for (const call of QUERIES) {
    await assert.rejects(call({ where: { owner: 'ada' } }), { code: 'invalidArgument', message: /no option "where"/ });
    for (const bound of ['from', 'to', 'prefix'])
      await assert.rejects(call({ [bound]: new Date() }), { code: 'invalidArgument', message: /toISOString/ });
  }
  for (const query of ['ada/', ['ada/1'], [], () => true])
    for (const call of ['list', 'watch']) await assert.rejects(keysOf(notes[call](query)), { code: 'invalidArgument' });
});

test('every key-order query rejects an entry field passed as an option', async () => {
  for (const call of QUERIES) await assert.rejects(call({ owner: 'bob' }), /no option "owner"/);
});

test('a watch delivers only the changes within its bounds', async () => {
  const events = store.collection('events/', z.number());
  const { revision } = await store.put('events/a', '1');
  for (const key of ['b1', 'c', 'b2']) await events.put(key, 1);
  for (const key of ['a', 'b1']) await events.delete(key);
  for (const bounds of [{ prefix: 'b' }, { from: 'b', to: 'c' }]) {
    const seen = [];
    for await (const { key, value } of events.watch({ ...bounds, revision }))
      if (seen.push(`${key} ${value}`) === 3) break;
    assert.deepEqual(seen, ['b1 1', 'b2 1', 'b1 null']);
  }
  await assert.rejects(keysOf(events.watch({ from: 'b', to: 'a' })), /range is empty/);
});

test('a short collection.list() takes one request, and list() honours sortBy, minModRevision and revision', async () => {
  assert.equal((await costOf(() => keysOf(notes.list({ limit: 2 })))).requests, 1);
  await using _ = await store.lock('notes/lock');
  assert.deepEqual(await keysOf(notes.list({ sortBy: 'create', order: 'descend', limit: 2 })), ['bob/1', 'ada/2']);
  const { revision } = await notes.get('ada/2');
  assert.deepEqual(await keysOf(notes.list({ minModRevision: revision })), ['ada/2', 'bob/1']);
  assert.deepEqual(await keysOf(notes.list({ revision })), ['ada/1', 'ada/2']);
});

test('a list requests no sorting, which would make etcd read the rest of the range for each page', async () => {
  const orders = new Set();
  const call = (request, signal) => orders.add(request.order) && backend.call(request, signal);
  await keysOf(new BackedStore({ ...outliving(backend), call }).collection('notes/', Note).list());
  assert.deepEqual(orders, new Set(['none']));
});

test('collection.count() reads no entry values, even if some keys have TTLs or are locks', async () => {
  const texts = store.collection('texts/', Note);
  for (const key of ['a', 'b', 'c'])
    await texts.put(key, { owner: key.repeat(1_000) }, key === 'b' ? { ttlMs: 600_000 } : {});
  await using _ = await store.lock('texts/lock');
  for (const count of [() => texts.count(), () => store.transact((tx) => texts.in(tx).count())]) {
    const { result, valueBytes } = await costOf(count);
    assert.deepEqual([result, valueBytes < 1_000], [3, true]);
  }
  assert.deepEqual(await costOf(() => texts.count({ verify: false })), { result: 4, requests: 1, valueBytes: 0 });
});

test('a repeated collection.count() takes one request if few entries have a TTL, and stays correct as entries and locks change', async () => {
  const texts = store.collection('leased/', Note);
  const expiring = { ttlMs: 600_000 };
  for (const key of ['', 'a', 'b', 'b\0', 'c']) await texts.put(key, { owner: key }, key === 'a' ? {} : expiring);
  assert.equal(await texts.count(), 5);
  assert.deepEqual(await costOf(() => texts.count()), { result: 5, requests: 1, valueBytes: 0 });
  assert.deepEqual(await costOf(() => texts.count({ from: 'b', to: 'c' })), { result: 2, requests: 1, valueBytes: 0 });
  await texts.delete('b');
  for (const name of ['0', 'b', 'z']) {
    await using _ = await store.lock(`leased/${name}`);
    assert.deepEqual([await texts.count(), await texts.count()], [4, 4]);
  }
  assert.equal(await texts.count(), 4);
  for (let at = 0; at < 200; at += 1) await texts.put(`many ${at}`, { owner: '' }, expiring);
  assert.deepEqual([await texts.count(), await texts.count()], [204, 204]);
});

test('collection.count() stays within the request size limit if many entries have long keys and a TTL', async () => {
  // Only a server limits the size of a read.
  const call = (request, signal) => {
    assert.ok(StoreRequest.encode(request).length <= DEFAULT_REQUEST_LIMITS.requestBytesMax);
    return backend.call(request, signal);
  };
  const texts = new BackedStore({ ...outliving(backend), call }).collection('long/', Note);
  for (let at = 0; at < 60; at += 1) await texts.put(`${at}`.padEnd(10_000), { owner: '' }, { ttlMs: 600_000 });
  assert.deepEqual([await texts.count(), await texts.count()], [60, 60]);
});

test('only a count with verify: false includes stale index rows, and it reads no entry', async () => {
  const texts = store.collection('counted/', Note, { indexes });
  for (const key of ['a', 'b', 'c']) await texts.put(key, { owner: 'ada', text: 'x'.repeat(1_000) });
  await store.delete('counted/c');
  const query = { where: { owner: 'ada' }, verify: false };
  assert.equal(await texts.index('owner').count({ where: query.where }), 2);
  for (const count of [
    () => texts.index('owner').count(query),
    () => store.transact((tx) => texts.in(tx).index('owner').count(query)),
  ]) {
    const { result, valueBytes } = await costOf(count);
    assert.deepEqual([result, valueBytes < 1_000], [3, true]);
  }
  await assert.rejects(texts.count({ verify: 'no' }), /true or false/);
  const unbuilt = store.collection('counted/', Note, { indexes: { text: { fields: ['text'] } } });
  await assert.rejects(unbuilt.index('text').count({ verify: false }), { code: 'indexNotReady' });
});

test('an index count with verify: false takes one request, also with a single bound or a revision', async () => {
  const byOwner = notes.index('owner');
  const { revision } = await notes.get('ada/2');
  for (const [query, expected] of [
    [{ where: { owner: 'ada' } }, 2],
    [{ from: 'b' }, 1],
    [{ to: 'a' }, 0],
    [{ revision }, 2],
  ]) {
    const { result, requests } = await costOf(() => byOwner.count({ ...query, verify: false }));
    assert.deepEqual([result, requests], [expected, 1]);
  }
});

test('the last of concurrent writes to a key wins, however long the others take to validate', async () => {
  const Slow = z.object({ turns: z.number() }).refine(async ({ turns }) => {
    for (let turn = 0; turn < turns; turn += 1) await nextTurn();
    return turns !== 4;
  });
  for (const [at, options] of [undefined, { indexes: { turns: { fields: ['turns'] } } }].entries()) {
    const slow = store.collection(`slow${at}/`, Slow, options);
    const puts = [9, 7, 4, 2, 0].map((turns) => slow.put('k', { turns }, turns === 2 ? { ttlMs: 1e6 * (at + 1) } : {}));
    assert.equal((await Promise.allSettled(puts)).filter(({ status }) => status === 'rejected').length, 1);
    assert.deepEqual((await slow.get('k')).value, { turns: 0 });
    await Promise.all([slow.put('k', { turns: 5 }), slow.delete('k')]);
    assert.equal(await slow.get('k'), null);
  }
});

test('a write queued behind an earlier write of its key can be aborted, and blocks no other key', async () => {
  const released = Promise.withResolvers();
  const gated = store.collection(
    'gated/',
    z.string().refine(async (text) => text !== 'first' || (await released.promise)),
  );
  const cancel = new AbortController();
  const writes = [gated.put('k', 'first'), gated.put('k', 'cancelled', cancel), gated.put('k', 'last')];
  await gated.put('other', 'free');
  cancel.abort();
  await assert.rejects(writes[1], { name: 'AbortError' });
  assert.equal(await gated.get('k'), null);
  released.resolve(true);
  await Promise.allSettled(writes);
  assert.equal((await gated.get('k')).value, 'last');
});

test('in an outage, queued writes of a key do not time out one after another', async () => {
  let timeouts = 0;
  let timeout = null;
  async function call() {
    timeout ??= nextTurn().then(() => {
      timeouts += 1;
      timeout = null;
    });
    await timeout;
    throw new UnavailableError('no leader');
  }
  for (const options of [{}, { ttlMs: 600_000 }]) {
    timeouts = 0;
    const cutOff = new BackedStore({ ...outliving(backend), call }).collection('notes/', Note, { indexes });
    const put = () => assert.rejects(cutOff.put('k', { owner: 'ada' }, options), { code: 'unavailable' });
    await Promise.all(Array.from({ length: 20 }, put));
    assert.equal(timeouts, 2);
  }
});

test('concurrent puts of a key with the same TTL do not wait for each other, and the last wins', async () => {
  let [inFlight, inFlightMax] = [0, 0];
  const observed = new BackedStore({
    ...outliving(backend),
    async call(request, signal) {
      inFlightMax = Math.max(inFlightMax, ++inFlight);
      await nextTurn();
      inFlight -= 1;
      return backend.call(request, signal);
    },
  });
  const sessions = observed.collection('sessions/', z.number());
  await Promise.all(Array.from({ length: 20 }, (_, at) => sessions.put('k', at, { ttlMs: 600_000 })));
  assert.deepEqual([inFlightMax, (await sessions.get('k')).value], [20, 19]);
});
