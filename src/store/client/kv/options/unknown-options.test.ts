import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compare, connect, op, open } from '../../../../exports/coterie.ts';
import { collectWarnings } from '../warnings.fixture.ts';

const work = async () => {};
const schema = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const closed = async (resource) => (await resource)[Symbol.asyncDispose]();

const MISTAKES = [
  [(store) => store.put('k', 'v', { EX: 10 }), /^put\(\) ignores the option "EX": to expire a key, pass \{ ttlMs/],
  [(store) => store.put('k', 'v', 10), /^put\(\) ignores number 10: its options must be an object/],
  [(store) => store.increment('n', -1, { min: 0 }), /^increment\(\) ignores the option "min": .*tx\.add/],
  [(store) => store.get('k', { rev: 1 }), /"rev": did you mean "revision"/],
  [(store) => store.get('k', { consistency: 'serializable' }), /got 'serializable'/],
  [(store) => store.range({ prefix: '' }, { reverse: true }), /did you mean "order"/],
  [(store) => store.range({ prefix: '', limit: 1 }), /selection \{ prefix, from, to \} ignores "limit"/],
  [(store) => store.range({ prefix: 'a/', to: '2' }), /selects no key.*whole keys/],
  [(store) => store.watch('k', { prefix: true }), /\{ prefix: '…' \} in place of the key/],
  [(store) => store.commit({ compare: [] }), /did you mean "compares"/],
  [(store) => store.transact((tx) => tx.get('k'), { retries: 3 }), /^transact\(\).*"retries": it takes if, signal/],
  [(store) => closed(store.lease(5, { keepalive: false })), /did you mean "keepAlive"/],
  [(store) => store.lock('l', { ttl: 5 }, work), /did you mean "ttlSeconds"/],
  [(store) => store.lock('l', work, { ttlSeconds: 5 }), /lock\(name, options, work\)/],
  [(store) => store.queue('q', { backoff: 5 }), /did you mean "backoffMs"/],
  [(store) => store.queue('q').add('v', { delay: 5 }), /^add\(\).*"delay": did you mean "delayMs"/],
  [(store) => store.queue('q').add('mail', { to: 'ada', subject: 'hi' }), /takes no job name.*"to", "subject"/],
  [(store) => store.queue('q').list('completed'), /the states are waiting/],
  [(store) => closed(store.queue('idle').work(work, { concurency: 2 })), /did you mean "concurrency"/],
  [(store) => closed(store.cron('c', '0 3 * * *', work, { timezone: 'UTC' })), /did you mean "timeZone"/],
  [(store) => store.topic('t', { ttl: 5 }), /did you mean "keepSeconds"/],
  [(store) => store.collection('c/', schema).update('k', () => 1, { ttl: 5 }), /^collection\.update\(\)/],
  [() => op.get('k', { keys_only: true }), /did you mean "keysOnly"/],
  [() => closed(connect('127.0.0.1:1', { timeout: 5 })), /did you mean "timeoutMs"/],
  [() => closed(open(':memory:', { clusters: {} })), /did you mean "cluster"/],
  [() => closed(open(':memory:', { listen: '127.0.0.1:1' })), /"listen" without "cluster"/],
  [() => closed(open(':memory:', { name: undefined, cluster: { a: '127.0.0.1:1' } })), /client.*"name" is undefined/],
  [() => closed(open(':memory:', { name: 'A', cluster: { a: '127.0.0.1:1' } })), /"A" is not in "cluster".*one of a/],
];

for (const [mistake, expected] of MISTAKES) {
  test(`one warning for a mistake that is made twice: ${expected.source}`, async (t) => {
    const warnings = collectWarnings(t);
    await using store = await open(':memory:');
    await mistake(store);
    await mistake(store);
    assert.equal(warnings.length, 1);
    assert.match(warnings[0].message, expected);
  });
}

test('correct calls emit no warning', async (t) => {
  const warnings = collectWarnings(t);
  const { signal } = new AbortController();
  await using store = await open(':memory:', { signal });
  await using lease = await store.lease(5, { keepAlive: false, signal });
  await store.put('k', 'v', { lease, previous: true, signal });
  await store.delete(await store.get('k', { consistency: 'stale' }), { previous: true, signal });
  await store.commit(op.txn({ compares: [compare.version('k').equals(0)] }));
  await store.queue('q').add('text', { id: 'a', delayMs: 1, signal });
  await Array.fromAsync(store.queue('q').list('delayed', { signal }));
  await store.collection('c/', schema).update('k', () => 1, { signal });
  await store.lock('l', { ifAvailable: true, ttlSeconds: 5 }, work);
  assert.deepEqual(warnings, []);
});

const prefix = 'c/';
const entries = (store) => store.collection(prefix, schema);
const absent = [compare.version('c/1').equals(0)];

const HARMFUL_MISTAKES = [
  [(store) => store.delete({ from: 'a', end: 'b' }), /"end".*"to"/],
  [(store) => store.delete({ from: 'a', to: 'z', limit: 1 }), /"limit"/],
  [(store) => store.delete({ prefix, start: 'c/2' }), /"start".*"from"/],
  [(store) => store.delete({ prefix, to: 'c/9', beginning: 'c/2' }), /"beginning"/],
  [(store) => store.delete({ prefix, to: undefined }), /"to" is undefined/],
  [(store) => store.delete({ prefix, from: undefined }), /"from" is undefined/],
  [(store) => store.delete({ prefix, from: '2' }), /whole key.*"c\/": got "2"/],
  [(store) => store.commit({ success: [op.delete({ prefix, to: 'x' })] }), /whole key.*got "x"/],
  [(store) => store.delete({ prefix }, { to: 'c/0' }), /^delete\(\).*"to"/],
  [(store) => store.delete({ prefix }, { maxModRevision: 1 }), /"maxModRevision"/],
  [(store) => store.delete({ from: 'a' }, { prefix: 'a' }), /"prefix"/],
  [(store) => store.delete({ prefix }, { upperBound: 'c/0' }), /"upperBound"/],
  [(store) => store.delete({ prefix }, { to: undefined }), /take "to"/],
  [(store) => store.delete({ prefix }, Buffer.from('c/0')), /name the bounds/],
  [(store) => store.delete({ key: 'c/1', if: null }), /"if".*next argument/],
  [(store) => store.topic('t', { retentionMs: 86_400_000 }), /"retentionMs".*keepSeconds/],
  [(store) => store.topic('t', { keepSecs: 86_400 }), /"keepSecs".*keepSeconds/],
  [(store) => store.delete({ prefix, before: undefined }), /"before"/],
  [(store) => store.delete({ key: 'c/1', ifRevision: 3 }), /"ifRevision"/],
  [() => op.delete({ prefix }, 5), /number 5/],
  [(store) => store.topic('t', { retention: -1 }), /"retention"/],
  [(store) => store.topic('t', { keepForever: true }), /"keepForever"/],
  [(store) => store.delete({ prefix }, 10), /number 10/],
  [(store) => store.delete('c/1', { dryRun: true }), /"dryRun"/],
  [(store) => store.put('c/1', '2', { NX: true }), /"NX".*ifAbsent: true/],
  [(store) => store.put('c/1', '2', 'NX'), /'NX'/],
  [(store) => store.put('c/1', '2', { if_absent: true }), /"if_absent"/],
  [(store) => store.put('c/1', '2', { overwrite: false }), /"overwrite"/],
  [(store) => store.put('c/1', '2', { prevExist: false }), /"prevExist"/],
  [(store) => store.put('c/1', '', { ignoreValue: true }), /"ignoreValue"/],
  [(store) => store.increment('c/1', 1, { if: null }), /^increment\(\).*"if"/],
  [(store) => store.commit({ success: [op.put('c/1', '2', { ifAbsent: true })] }), /^op\.put\(\)/],
  [(store) => store.commit({ success: [op.delete('c/1', { if: null })] }), /^op\.delete\(\)/],
  [(store) => store.commit({ compare: absent, success: [op.delete('c/1')] }), /"compare".*"compares"/],
  [(store) => store.commit({ comapres: absent, success: [op.delete('c/1')] }), /"comapres"/],
  [(store) => store.commit({ success: [op.delete('c/1')] }, { if: absent }), /^commit\(\).*"if"/],
  [(store) => store.transact((tx) => tx.put('c/1', '2', { ifAbsent: true })), /^tx\.put\(\)/],
  [(store) => store.transact((tx) => tx.delete('c/1', { if: null })), /^tx\.delete\(\)/],
  [(store) => store.transact((tx) => tx.delete('c/1'), { dryRun: true }), /^transact\(\)/],
  [(store) => entries(store).put('1', 2, { ifNotExists: true }), /^collection\.put\(\)/],
  [(store) => entries(store).put('1', 2, { ifAbsent: true, if: null }), /cannot be combined/],
  [(store) => entries(store).delete('1', { revision: 1 }), /^collection\.delete\(\)/],
  [(store) => entries(store).update('1', () => 2, { if: null }), /^collection\.update\(\)/],
  [(store) => store.transact((tx) => entries(store).in(tx).put('1', 2, { nx: true })), /in\(tx\)\.put/],
  [() => open(':memory:', { keepHistory: { revisions: 1, seconds: 60 } }), /only one/],
];

for (const [mistake, message] of HARMFUL_MISTAKES) {
  test(`a call that would change more than was asked is refused every time: ${message.source}`, async () => {
    await using store = await open(':memory:');
    const { revision } = await store.put('c/1', '1');
    for (let time = 0; time < 2; time += 1)
      await assert.rejects(async () => mistake(store), { code: 'invalidArgument', message });
    assert.equal((await store.get('c/1'))?.modRevision, revision);
  });
}

test('a transaction whose writes would be ignored is refused, and an empty one is not', async (t) => {
  collectWarnings(t);
  await using store = await open(':memory:');
  const put = op.put('k', 'v');
  for (const [txn, message] of [
    [[put], /\{ success: \[.*got an array/],
    [put, /\{ success: \[.*got a single operation/],
    [{ ops: [put] }, /writes in "ops"/],
    [{ ops: [put], failure: [] }, /writes in "ops"/],
    [{ success: [put], else: [put] }, /writes in "else".*"failure"/],
    [(tx) => tx.put('k', 'v'), /store\.transact/],
    [store.txn().then(put), /its own commit\(\)/],
    [Promise.resolve({ success: [put] }), /await/],
  ])
    await assert.rejects(store.commit(txn), { code: 'invalidArgument', message });
  assert.equal(await store.get('k'), null);
  for (const txn of [[], {}, { success: [], undo: [put] }, { success: [put], undo: [op.delete('k')] }])
    assert((await store.commit(txn)).succeeded);
});

test('a branch with anything but operations is refused, and does not stop the member', async () => {
  await using store = await open(':memory:');
  const put = op.put('k', 'v');
  await assert.rejects(store.txn().then([put]).commit(), { code: 'invalidArgument', message: /spread/ });
  for (const failure of [put, [{ key: 'k' }], [Promise.resolve()], [null], [{ success: [put] }]])
    await assert.rejects(store.commit({ failure }), { code: 'invalidArgument', message: /"failure"/ });
  assert.equal(await store.get('k'), null);
});

test('a write whose unknown options ask for no less than it does is executed', async (t) => {
  collectWarnings(t);
  await using store = await open(':memory:');
  await store.put('c/1', '1', { NX: false, overwrite: true, XX: undefined, prevKv: true, timeout: 5, checksum: 1 });
  store.topic('t', { retentionMinutes: 5, keepHours: 1, keepAlive: true, retain: false });
  await store.put('c/1', '2', await store.get('c/1'));
  assert.equal((await store.commit({ compare: absent, success: [op.get('c/1')] })).results.length, 1);
  await store.commit({ success: [{ prefix: 'x' }, { prefix: 'y', limit: undefined }].map(op.delete) });
  assert.equal(await store.count({ prefix, from: '', to: '' }), 1);
  assert.equal((await store.delete({ prefix, previous: true }, { prefix: true, maxRetries: 3, token: '' })).deleted, 1);
});

test('a collection honours ifAbsent, also in a transaction', async () => {
  await using store = await open(':memory:');
  const ifAbsent = { ifAbsent: true };
  const inTransaction = (key, value) => store.transact((tx) => entries(store).in(tx).put(key, value, ifAbsent));
  assert.deepEqual([await entries(store).put('a', 1, ifAbsent), await inTransaction('a', 2)], [true, false]);
  assert.deepEqual([await inTransaction('b', 1), await entries(store).put('b', 2, ifAbsent)], [true, false]);
  assert.deepEqual(await Array.fromAsync(entries(store).list(), ({ value }) => value), [1, 1]);
});
