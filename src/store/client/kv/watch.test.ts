import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { eventually } from '../../../../test/support/until.ts';
import { op, open, UnavailableError } from '../../../exports/coterie.ts';
import { WatchResponse } from '../../api/watch_pb.ts';
import { EmbeddedBackend } from '../../embedded/member/embedded.ts';
import { BackedStore } from '../../facade/backed-store.ts';
import { outliving } from '../../recipes/embedded.fixture.ts';
import { hasMore, MARKS_BATCHES } from './change.ts';
import { toKeyRange } from './selection.ts';
import { take } from './take.fixture.ts';
import { CursorCodec } from './watch-cursor.ts';

const ALL = { prefix: '' };
const INVALID = { code: 'invalidArgument' };
const putAll = (store, keys) => store.commit({ success: keys.map((key) => op.put(key, '')) });
const keysOf = (changes) => changes.map(({ keyText }) => keyText);
const withValuesOf = (bytes, events) =>
  events.map((event) => ({ ...event, kv: { ...event.kv, value: new Uint8Array(bytes) } }));

/** Opens a store whose watch responses pass through `relay`. */
async function openRelayed(relay) {
  const backend = await EmbeddedBackend.start(null, 'a');
  async function* watch(request, signal) {
    for await (const response of backend.watch(request, signal)) yield* relay(response);
  }
  return new BackedStore({ ...outliving(backend), isEmbedded: true, watch, close: () => backend.close() });
}

test('a change keeps its cursor when copied or serialized to JSON', async () => {
  await using store = await open(':memory:');
  await store.put('a', '');
  const [change] = await take(store.watch(ALL, { initial: true }), 1);
  const { key, kv } = change;
  const fields = { type: 'put', revision: 2, previous: null, cursor: '1.i.3.1.YQ.FoTk9iDuxn8' };
  assert.deepEqual({ ...change }, { key, keyText: 'a', kv, ...fields });
  assert.deepEqual(JSON.parse(JSON.stringify(change)), { key: 'a', keyBase64: 'YQ==', kv: kv.toJSON(), ...fields });
});

test("a change's cursor can be assigned, like its other fields", async () => {
  await using store = await open(':memory:');
  await store.put('a', '');
  const [change] = await take(store.watch(ALL, { initial: true }), 1);
  assert.deepEqual(structuredClone(change).cursor, change.cursor);
  Object.assign(change, { cursor: 'mine' });
  assert.deepEqual(
    [change.cursor, { ...change }.cursor, JSON.parse(JSON.stringify(change)).cursor],
    Array(3).fill('mine'),
  );
});

test('stored cursors stay valid', async () => {
  await using store = await open(':memory:');
  await putAll(store, ['b', 'a', 'c']);
  assert.deepEqual(keysOf(await take(store.watch(ALL, { after: '1.i.3.1.YQ.FoTk9iDuxn8' }), 2)), ['b', 'c']);
  assert.deepEqual(keysOf(await take(store.watch(ALL, { after: '1.e.2.1.Yg.1cKPvCSxqZe' }), 2)), ['a', 'c']);
});

test('a stored cursor stays valid if its namespace and range contain quotes and non-ASCII bytes', () => {
  const codec = new CursorCodec(Uint8Array.of(0x22, 0x5c, 0xff), toKeyRange({ prefix: 'é\n' }));
  assert.deepEqual(codec.decode('1.e.7.2.6SI.oJI7W_gOEmN'), { phase: 'events', revision: 7, count: 2, key: '\xe9"' });
});

test('a cursor is refused if it is malformed, or of another range or namespace', async () => {
  await using store = await open(':memory:');
  const tenant = store.namespace('t/');
  await tenant.put('a', '');
  const [{ cursor }] = await take(tenant.watch(ALL, { initial: true }), 1);
  const changed = [...cursor].map((old, at, all) => all.with(at, old === '2' ? '3' : '2').join(''));
  const truncated = [...cursor].map((_, at) => cursor.slice(0, at)).slice(1);
  for (const after of [...changed, ...truncated, `${cursor}\n`, 'undefined', 0, 7, [cursor], {}])
    assert.throws(() => tenant.watch(ALL, { after }), INVALID);
  for (const other of [store, store.namespace('u/'), tenant.namespace('a/')])
    assert.throws(() => other.watch(ALL, { after: cursor }), INVALID);
  for (const keys of ['a', { prefix: 'a' }]) assert.throws(() => tenant.watch(keys, { after: cursor }), INVALID);
  assert.throws(() => tenant.watch(ALL, { after: cursor, revision: 1 }), /"after" and "revision" cannot be combined/);
  for (const after of [undefined, null, ''])
    assert.deepEqual(keysOf(await take(tenant.watch(ALL, { after, initial: true }), 1)), ['a']);
});

test('a cursor that is ahead of the store is refused', async () => {
  await using store = await open(':memory:');
  await using empty = await open(':memory:');
  await putAll(store, ['a', 'b']);
  for (const start of [{ initial: true }, { revision: 1 }])
    for (const { cursor } of await take(store.watch(ALL, start), 2))
      await assert.rejects(take(empty.watch(ALL, { after: cursor }), 1), { ...INVALID, message: /another store/ });
});

test('a forged cursor cannot leave the range', async () => {
  await using store = await open(':memory:');
  await putAll(store, ['a', 'm1', 'z']);
  const { revision } = await store.put('m2', '');
  const codec = new CursorCodec(new Uint8Array(), toKeyRange({ prefix: 'm' }));
  for (const [key, next] of Object.entries({ a: 'm1', z: 'm2' })) {
    const after = codec.encode({ phase: 'initial', revision, count: 0, key });
    assert.deepEqual(keysOf(await take(store.watch({ prefix: 'm' }, { after }), 1)), [next]);
  }
});

test('cursors stay short and exact with long keys, and for a single key', async () => {
  await using store = await open(':memory:');
  const long = 'é'.repeat(5_000);
  const keys = ['a', `${long}1`, `${long}2`, `${long}3`, 'ü'];
  const cases = [
    [ALL, keys],
    [{ from: keys[2] }, keys.slice(2)],
    [keys[2], [keys[2]]],
  ];
  await putAll(store, keys);
  for (const [range, selected] of cases) {
    const seen = await take(store.watch(range, { initial: true }), 1);
    await putAll(store, keys);
    while (seen.length < 2 * selected.length)
      seen.push(...(await take(store.watch(range, { after: seen.at(-1).cursor }), 1)));
    assert.deepEqual(keysOf(seen), [...selected, ...selected]);
    assert.equal(new Set(seen.map(({ revision }) => revision)).size, 2);
    assert.ok(seen.every(({ cursor }) => cursor.length < 400));
  }
});

test('a watch with `initial` that falls behind a compaction yields the differences, whose cursors cannot be resumed', async () => {
  await using store = await open(':memory:');
  await putAll(store, ['changed', 'deleted', 'kept']);
  const changes = store.watch(ALL, { initial: true })[Symbol.asyncIterator]();
  const next = async () => (await changes.next()).value;
  for (let count = 0; count < 3; count += 1) await next();
  await store.delete('deleted');
  await store.compact((await store.put('changed', '')).revision);
  for (const expected of ['put changed', 'delete deleted']) {
    const { type, keyText, cursor } = await next();
    assert.equal(`${type} ${keyText}`, expected);
    await assert.rejects(take(store.watch(ALL, { after: cursor, initial: true }), 1), { code: 'compacted' });
  }
  await putAll(store, ['x', 'y']);
  assert.deepEqual(keysOf(await take(store.watch(ALL, { after: (await next()).cursor }), 1)), ['y']);
});

test('a watch resumes after a disconnect in the middle of a revision that is too large to buffer', async () => {
  let cuts = 0;
  await using store = await openRelayed(function* (response) {
    cuts += 1;
    const large = withValuesOf(9 << 20, response.events);
    yield { ...response, events: large.slice(0, cuts), fragment: cuts <= large.length };
    throw new UnavailableError('disconnected');
  });
  await putAll(store, ['c', 'a', 'b']);
  const changes = await take(store.watch(ALL, { revision: 1 }), 3);
  assert.deepEqual(keysOf(changes), ['c', 'a', 'b']);
  assert.deepEqual(keysOf(await take(store.watch(ALL, { after: changes[0].cursor }), 2)), ['a', 'b']);
});

for (const [size, bytes] of Object.entries({ small: 1, 'too large to collect': 9 << 20 })) {
  test(`hasMore is false for the last change of a revision that is ${size}, even if the last fragment is empty`, async () => {
    await using store = await openRelayed(function* (response) {
      for (const event of withValuesOf(bytes, response.events)) yield { ...response, events: [event], fragment: true };
      yield { ...response, events: [] };
    });
    await putAll(store, ['a', 'b', 'c']);
    const changes = await take(store.watch(ALL, { revision: 1, [MARKS_BATCHES]: true }), 3);
    assert.deepEqual(changes.map(hasMore), [true, true, false]);
  });
}

test("resuming from a cursor fails as compacted if the cursor's revision now has fewer events", async () => {
  let lost = 0;
  await using store = await openRelayed((response) => [{ ...response, events: response.events.slice(lost) }]);
  await putAll(store, ['a', 'b', 'c', 'd']);
  const [, { cursor }] = await take(store.watch(ALL, { revision: 1 }), 2);
  for (lost = 1; lost <= 4; lost += 1)
    await assert.rejects(take(store.watch(ALL, { after: cursor }), 1), { code: 'compacted' });
});

test('a watch continues if a member reports a compaction that its progress has already passed', async () => {
  let compactRevision = 0;
  await using store = await openRelayed(function* (response) {
    if (compactRevision > 0) return yield response;
    compactRevision = response.revision + 1;
    yield response;
    yield WatchResponse.of({ canceled: true, compactRevision });
  });
  await store.put('a', '');
  const changes = take(store.watch(ALL, { revision: 1 }), 2);
  await eventually(() => compactRevision > 0);
  await store.put('b', '');
  assert.deepEqual(keysOf(await changes), ['a', 'b']);
});

test('an idle initial watch does not keep the values that it has delivered', async () => {
  setFlagsFromString('--expose-gc');
  await using store = await open(':memory:');
  await putAll(store, ['a', 'b', 'c']);
  const changes = store.watch(ALL, { initial: true })[Symbol.asyncIterator]();
  const nextValue = async () => new WeakRef((await changes.next()).value.kv.value);
  const values = [await nextValue(), await nextValue(), await nextValue()];
  await putAll(store, ['d', 'last']);
  values.push(await nextValue());
  await nextValue();
  const idle = changes.next();
  await setImmediate();
  runInNewContext('gc')();
  assert.equal(values.filter((value) => value.deref() !== undefined).length, 0);
  await Promise.all([idle, store.put('e', '')]);
});

/** Opens a store, and counts the watches that are open on its member. */
async function openCounted() {
  const backend = await EmbeddedBackend.start(null, 'a');
  const watches = { open: 0 };
  async function* watch(request, signal) {
    watches.open += 1;
    try {
      yield* backend.watch(request, signal);
    } finally {
      watches.open -= 1;
    }
  }
  return { store: new BackedStore({ ...outliving(backend), watch, close: () => backend.close() }), watches };
}

const ANY_VALUE = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };

/** Streams that each yield one item, and then wait. */
const STREAMS = {
  watch: (store, signal) => store.watch('key', { revision: 1, signal }),
  'collection.watch': (store, signal) => store.collection('k', ANY_VALUE).watch({ revision: 1, signal }),
  'topic.subscribe': (store, signal) => store.topic('news').subscribe({ after: 0, signal }),
  leaders: (store, signal) => store.leaders('boss', { signal }),
};

for (const [name, stream] of Object.entries(STREAMS)) {
  test(`${name} releases its watch however it ends, also if it is not read again`, async () => {
    const counted = await openCounted();
    await using root = counted.store;
    const store = root.namespace('tenant/');
    await store.put('key', '1');
    await store.topic('news').publish('hello');
    const released = () => eventually(() => counted.watches.open === 0);
    async function started(signal?) {
      const iterator = stream(store, signal)[Symbol.asyncIterator]();
      assert.equal((await iterator.next()).done, false);
      return iterator;
    }

    for await (const _ of stream(store)) break;
    await released();

    const waiting = await started();
    const pending = waiting.next();
    await eventually(() => counted.watches.open === 1);
    await waiting.return();
    assert.deepEqual(await pending, { done: true, value: undefined });
    await released();

    const aborter = new AbortController();
    const aborted = await started(aborter.signal);
    aborter.abort(new Error('enough'));
    await released();
    await assert.rejects(aborted.next(), { message: 'enough' });

    const closed = await started();
    await store.close();
    await released();
    await assert.rejects(closed.next(), { code: 'closed' });
  });
}

for (const isWaiting of [true, false]) {
  test(`a close that precedes an abort fails a watch with the closed error, ${isWaiting ? 'during a wait' : 'between changes'}`, async () => {
    const store = await open(':memory:');
    await store.put('a', '');
    const controller = new AbortController();
    const changes = store.watch(ALL, { initial: true, signal: controller.signal })[Symbol.asyncIterator]();
    await changes.next();
    const pending = isWaiting ? changes.next() : null;
    await setImmediate();
    const closing = store.close();
    controller.abort();
    await assert.rejects(pending ?? changes.next(), { code: 'closed' });
    await closing;
  });
}
