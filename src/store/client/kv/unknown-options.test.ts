import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compare, connect, op, open } from '../index.ts';
import { collectWarnings } from './warnings.fixture.ts';

const work = async () => {};
const schema = { '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value }) } };
const closed = async (resource) => (await resource)[Symbol.asyncDispose]();

const MISTAKES = [
  [(store) => store.put('k', 'v', { EX: 10 }), /^put\(\) ignores the option "EX": to expire a key, pass \{ ttlMs/],
  [(store) => store.put('k', 'v', 10), /^put\(\) ignores number 10: its options must be an object/],
  [(store) => store.get('k', { rev: 1 }), /"rev": did you mean "revision"/],
  [(store) => store.get('k', { consistency: 'serializable' }), /got 'serializable'/],
  [(store) => store.range({ prefix: '' }, { reverse: true }), /did you mean "order"/],
  [(store) => store.range({ prefix: '', limit: 1 }), /selection \{ prefix \} ignores "limit"/],
  [(store) => store.watch('k', { prefix: true }), /\{ prefix: '…' \} in place of the key/],
  [(store) => store.commit({ compare: [] }), /did you mean "compares"/],
  [(store) => store.transact((tx) => tx.get('k'), { retries: 3 }), /^transact\(\).*"retries": it takes signal/],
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

test('a delete with a misnamed upper bound is refused, and deletes nothing', async () => {
  await using store = await open(':memory:');
  await store.put('z', 'kept');
  await assert.rejects(store.delete({ from: 'a', end: 'b' }), { code: 'invalidArgument', message: /"end".*"to"/ });
  assert.equal(await store.count({ prefix: '' }), 1);
});
