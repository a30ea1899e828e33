/** The cases that `test/arguments` cannot generate: combinations of arguments, and objects that are accepted as options. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runInNewContext } from 'node:vm';
import { compare, op, open } from '../../../../exports/coterie.ts';

const schema = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const prefix = 'c/';
const entries = (store) => store.collection(prefix, schema);
const put = op.put('c/1', '2');

const MISTAKES = [
  [(store) => store.put('c/1', '2', { ttl: 60 }), /^put\(\) has no option "ttl"\. Valid options: ttlMs, lease, /],
  [(store) => store.put('c/1', '2', 'NX'), /options of put\(\) must be an object: got 'NX'/],
  [(store) => store.put('c/1', '2', { ifAbsent: 'false' }), /"ifAbsent" of put\(\) must be true or false/],
  [(store) => store.put('c/1', '2', { ifAbsent: true, if: null }), /cannot be combined/],
  [(store) => store.put('c/1', '2', { ttlMs: 5, lease: 7n }), /"ttlMs" and "lease"/],
  [(store) => store.put('c/1', '2', AbortSignal.timeout(1)), /got an instance of AbortSignal/],
  [(store) => store.get('c/1', { consistency: 'serializable' }), /one of 'linearizable', 'stale'/],
  [(store) => store.range({ prefix, limit: 1 }), /a selection of keys has no option "limit"/],
  [(store) => store.range({ prefix, to: '2' }), /"to" must be a whole key/],
  [(store) => store.delete({ prefix: '' }), /"prefix" must not be empty.*\{ all: true \}/],
  [(store) => store.delete({ prefix: new Uint8Array(0), to: 'z' }), /"prefix" must not be empty/],
  [(store) => store.delete({ from: '' }), /"from" must not be empty/],
  [(store) => store.delete({ from: '\0' }), /all: true/],
  [(store) => store.namespace(prefix).delete({ prefix: '' }), /pass \{ all: true \}/],
  [(store) => store.commit({ success: [op.delete({ prefix: '' })] }), /to delete every key/],
  [(store) => store.delete({ all: false }), /must have "key"/],
  [(store) => store.delete({ to: 'z' }), /"prefix" or "from"/],
  [(store) => store.delete({ key: 'c/1', all: true }), /either a key or a range/],
  [(store) => store.delete({ key: 'c/1', prefix }), /must have no other field/],
  [(store) => store.delete({ key: 'c/1', if: null }), /no option "if"/],
  [(store) => store.delete({ prefix, from: '2' }), /whole key.*"c\/": got "2"/],
  [(store) => store.delete('a', 'z'), /options of delete\(\)/],
  [() => op.delete({ prefix }, 5), /got number 5/],
  [(store) => store.commit([put]), /a transaction must be an object: got an array/],
  [(store) => store.commit(put), /a transaction has no option "type"/],
  [(store) => store.commit(store.txn().then(put)), /got an instance of TxnBuilder/],
  [(store) => store.commit(Promise.resolve({ success: [put] })), /got an instance of Promise/],
  [(store) => store.commit((tx) => tx.delete('c/1')), /got a function/],
  [(store) => store.commit({ failure: [{ key: 'k' }] }), /"failure" branch/],
  [(store) => store.txn().then([put]).commit(), /spread it/],
  [(store) => store.txn({ success: [put] }).commit(), /txn\(\) has no option "success"/],
  [(store) => store.lock('l', () => store.delete('c/1'), { ifAvailable: true }), /lock\(name, options, work\)/],
  [(store) => store.queue('q').add('mail', { to: 'ada' }), /add\(\) has no option "to"/],
  [(store) => store.queue('q').add('mail', { id: 7 }, { delay: 5 }), /add\(\) takes one object of options/],
  [
    (store) => store.transact((tx) => store.queue('q').in(tx).add('mail', {}, { jobId: 7 })),
    /in\(tx\).add\(\) takes one/,
  ],
  [(store) => store.semaphore('s', 1).acquire({}, () => {}), /acquire\(\) runs no function/],
  [(store) => store.elect('e', {}, () => {}), /elect\(\) runs no function/],
  [(store) => store.queue('q').list('completed'), /one of waiting/],
  [(store) => entries(store).put('1', 2, { ifAbsent: true, if: null }), /pass only one/],
];

for (const [mistake, message] of MISTAKES) {
  test(`a call is refused and writes nothing: ${message.source}`, async () => {
    await using store = await open(':memory:');
    const { revision } = await store.put('c/1', '1');
    await assert.rejects(async () => mistake(store), { code: 'invalidArgument', message });
    assert.equal((await store.status()).revision, revision);
  });
}

test('`all: true` deletes every key of a store or namespace, and a bound still narrows it', async () => {
  await using store = await open(':memory:');
  for (const key of ['a', 'b', 'n/1', 'n/2', 'x', 'y']) await store.put(key, '');
  assert.equal((await store.namespace('n/').delete({ all: true })).deleted, 2);
  assert.equal((await store.delete({ prefix: 'x', all: true })).deleted, 1);
  assert.equal((await store.delete({ from: '', to: 'b' })).deleted, 1);
  assert.equal((await store.delete({ prefix: '', all: true })).deleted, 2);
});

test('a read treats an undefined bound as unbounded', async () => {
  await using store = await open(':memory:');
  for (const key of ['a', 'b']) await store.put(key, '');
  assert.equal(await store.count({ from: undefined, to: 'b' }), 1);
  assert.equal(await store.count({ from: 'b', to: undefined }), 1);
  assert.equal(await store.count({ key: 'a', prefix: undefined }), 1);
});

test("options may be of another realm, have no prototype, or be an AbortController's", async () => {
  await using store = await open(':memory:');
  await store.put('k', 'old');
  for (const options of [runInNewContext('({ ifAbsent: true })'), { __proto__: null, ifAbsent: true }])
    assert.equal((await store.put('k', 'new', options)).succeeded, false);
  const controller = new AbortController();
  controller.abort(new Error('enough'));
  await assert.rejects(store.get('k', controller), /enough/);
});

test('delete() accepts the result of get(), and commit() accepts the result of op.txn()', async () => {
  await using store = await open(':memory:');
  await store.put('k', 'v');
  assert.equal((await store.delete(await store.get('k'))).deleted, 1);
  assert.ok((await store.commit(op.txn({ compares: [compare.version('k').equals(0)] }))).succeeded);
});

test('the index and array arguments that `map` passes are not treated as options', async () => {
  await using store = await open(':memory:');
  const keys = ['a', 'b', 'c', 'd'];
  for (const key of keys) await store.put(key, '');
  await store.commit({
    success: [...keys.map(op.get), ...keys.map(op.count), ...['a', { prefix: 'b' }].map(op.delete)],
  });
  await store.transact(async (tx) => {
    await Promise.all(keys.map(tx.get, tx));
    ['c', 'd'].forEach(tx.delete, tx);
  });
  assert.equal(await store.count({ prefix: '' }), 0);
});

test('each call on one key, job or message can be the callback of `map`', async () => {
  await using store = await open(':memory:');
  const [collection, queue, topic] = [entries(store), store.queue('q'), store.topic('t')];
  const mapped = async (owner, method, item) => (await Promise.all([item].map(owner[method], owner)))[0];
  await collection.put('1', 1);
  assert.equal((await mapped(store, 'get', 'c/1')).valueText, '1');
  assert.equal((await mapped(collection, 'get', '1')).value, 1);
  assert.equal(await mapped(collection, 'delete', '1'), true);
  assert.equal((await mapped(store, 'delete', 'c/1')).deleted, 0);
  await mapped(topic, 'publish', 1);
  await store.commit({ success: [await mapped(queue, 'adds', 1)] });
  const id = await mapped(queue, 'add', 1);
  assert.equal((await mapped(queue, 'get', id)).state, 'waiting');
  assert.equal(await mapped(queue, 'cancel', id), true);
  await assert.rejects(mapped(queue, 'result', id), { code: 'jobCancelled' });
  await store.transact(async (tx) => {
    await mapped(queue.in(tx), 'add', 1);
    await mapped(queue.in(tx), 'cancel', 'none');
    await mapped(collection.in(tx), 'delete', '1');
  });
});

test("a worker's close() can be used as an event listener", async () => {
  await using store = await open(':memory:');
  for (const given of [['SIGTERM', 15], [new Event('abort')], [Object.assign(new Error(), { signal: 'SIGINT' })]]) {
    const worker = store.queue('q').work(() => {});
    await worker.close(...given);
    assert.ok(worker.signal.aborted);
  }
});

test('a buffer passed as a key, value or condition can be reused right after the call', async () => {
  await using store = await open(':memory:');
  for (const bytes of [1, 100, 1_000]) {
    const buffer = Buffer.alloc(bytes);
    const each = (call) => [...'ab'].map((letter) => call(buffer.fill(letter)));
    const writes = [
      () => store.transact((tx) => void each((filled) => tx.put(filled, filled))),
      () => store.commit({ success: each((filled) => op.put(filled, filled)) }),
      () => Promise.all(each((filled) => store.put(filled, filled, { ttlMs: 60_000 }))),
    ];
    for (const write of writes) {
      await write();
      const compares = each((filled) => compare.value(filled).equals(filled));
      buffer.fill('z');
      const { results } = await store.commit({ compares, success: [op.delete({ all: true })] });
      assert.equal(results[0]?.deleted, 2);
    }
  }
});

test('tx.range() is unaffected if its prefix buffer is modified after the call', async () => {
  await using store = await open(':memory:');
  for (const key of 'ab') await store.put(key, '');
  const found = await store.transact((tx) => {
    const buffer = Buffer.from('a');
    const kvs = tx.range({ prefix: buffer });
    buffer.fill('b');
    return Array.fromAsync(kvs, ({ keyText }) => keyText);
  });
  assert.deepEqual(found, ['a']);
});

test('an array of operations can be reused right after the call', async () => {
  await using store = await open(':memory:');
  const success = [op.put('a', '', { ttlMs: 60_000 })];
  const committed = store.commit({ success });
  success[0] = op.put('b', '');
  const nested = op.txn({ success });
  success.length = 0;
  await Promise.all([committed, store.commit({ success: [nested] })]);
  assert.equal(await store.count({ prefix: '' }), 2);
});

test('no call stores an invalid date', async () => {
  await using store = await open(':memory:');
  const value = { at: new Date('tomorrow') };
  await entries(store).put('1', {});
  for (const write of [
    () => store.queue('q').add(value),
    () => store.topic('t').publish(value),
    () => entries(store).put('1', value),
    () => entries(store).update('1', () => value),
    () => entries(store).updateMany({ all: true }, () => value),
  ])
    await assert.rejects(write(), { code: 'invalidArgument', message: /value\.at is an invalid date/ });
});

test('a collection honours ifAbsent, also in a transaction', async () => {
  await using store = await open(':memory:');
  const ifAbsent = { ifAbsent: true };
  const inTransaction = (key, value) => store.transact((tx) => entries(store).in(tx).put(key, value, ifAbsent));
  assert.deepEqual([await entries(store).put('a', 1, ifAbsent), await inTransaction('a', 2)], [true, false]);
  assert.deepEqual([await inTransaction('b', 1), await entries(store).put('b', 2, ifAbsent)], [true, false]);
  assert.deepEqual(await Array.fromAsync(entries(store).list(), ({ value }) => value), [1, 1]);
});
