// Slow: the quick run omits this file.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compare, connect, op, open } from '../../../exports/coterie.ts';
import type { Compare } from '../../api/kv_pb.ts';
import { refuse } from '../../api/refusal.ts';
import { connectBackend } from '../../client/connection.ts';
import { nested } from '../../client/kv/transact/commit-if.ts';
import { BackedStore } from '../../facade/backed-store.ts';
import { Versions } from '../../machine/mvcc/versions.ts';
import { enableSharding, LONG_TIMEOUT, serveMember } from '../served.fixture.ts';

/** A compare of this value counts as 1,250 keys, so 3,200 of them reach the limit. */
const LARGE = new Uint8Array(1_249 * 1_024).fill(1);
const COMPARES_MAX = 3_200;
const OF_LARGE = compare.value('large').notEquals('');
const REFUSED = { code: 'tooManyOperations', message: /its 3201 value compares .* each KiB/ };

/** Returns operations that evaluate more compares than one list may have. */
function evaluating([...compares]: Compare[]) {
  const operations = [];
  while (compares.length > 0) operations.push(op.txn({ compares: compares.splice(0, 40) }));
  return nested(operations, 40);
}

const repeated = (count: number, one: Compare) => evaluating(Array(count).fill(one));
const writeWith = (count: number, one: Compare, key = 'a') => ({ success: [op.put(key, ''), ...repeated(count, one)] });

for (const [name, bounds, key] of [
  ['one group', null, 'a'],
  ['one shard', ['m'], 'a'],
  ['two shards', ['m'], 'z'],
]) {
  test(`in ${name}, each KiB of a compared value counts as one key against the compare limit`, async (t) => {
    await using served = await serveMember();
    if (bounds !== null) await enableSharding([served], bounds);
    const call = (request) => served.member.call(request, LONG_TIMEOUT);
    await call(op.put('large', LARGE));
    const kinds = [OF_LARGE, compare.value({ prefix: 'l' }).notEquals(''), { ...OF_LARGE, target: 'number' }];
    for (const one of kinds) {
      assert.deepEqual(await call(op.txn(writeWith(COMPARES_MAX + 1, one, key))), refuse('tooManyOperations'));
      const inOtherBranch = { success: [op.put(key, '')], failure: repeated(COMPARES_MAX + 1, one) };
      assert.deepEqual(await call(op.txn(inOtherBranch)), refuse('tooManyOperations'));
    }
    assert.partialDeepStrictEqual(await call(op.get(key)), { count: 0 });

    const reads = t.mock.method(Versions.prototype, 'readEncoded').mock;
    assert.partialDeepStrictEqual(await call(op.txn(writeWith(COMPARES_MAX, OF_LARGE, key))), { succeeded: true });
    assert(reads.callCount() < 10, `the value was read ${reads.callCount()} times`);
  });
}

const CLIENTS = {
  'the native protocol': (address: string) => connect(address, { ...LONG_TIMEOUT, discover: false }),
  gRPC: (address: string) => new BackedStore(connectBackend([address], { ...LONG_TIMEOUT, discover: false })),
};

for (const [protocol, connectTo] of Object.entries(CLIENTS)) {
  test(`over ${protocol}, too many compares of a large value are refused`, async () => {
    await using served = await serveMember();
    await using store = connectTo(served.address);
    await store.put('large', LARGE);
    await assert.rejects(store.commit(writeWith(COMPARES_MAX + 1, OF_LARGE)), REFUSED);
    assert.equal(await store.get('a'), null);
  });
}

test('an embedded store refuses too many compares of a large value', async () => {
  await using store = await open(':memory:', LONG_TIMEOUT);
  await store.put('large', LARGE);
  await assert.rejects(store.commit(writeWith(COMPARES_MAX + 1, OF_LARGE)), REFUSED);
});

test('the JSON gateway refuses too many compares of a large value', async () => {
  await using served = await serveMember();
  await served.member.call(op.put('large', LARGE), LONG_TIMEOUT);
  const compares = Array(60).fill({ key: btoa('large'), target: 'VALUE', result: 'NOT_EQUAL', value: '' });
  const success = [{ requestPut: { key: btoa('a') } }, ...Array(60).fill({ requestTxn: { compare: compares } })];
  const body = JSON.stringify({ success });
  const response = await fetch(`http://${served.address}/v3/kv/txn`, { method: 'POST', body });
  assert.match(await response.text(), /too many operations/);
});

test('the recipes do not hit the compare limit when large values are stored nearby', async () => {
  await using store = await open(':memory:', LONG_TIMEOUT);
  for (let count = 0; count < 8; count += 1) await store.put(`large/${count}`, LARGE);
  const queue = store.queue('grouped');
  for (const total of ['1', '2']) {
    await store.transact(async (tx) => {
      for (let count = 0; count < 2_000; count += 1) tx.add(`sums/${count}`, 1);
      for (let count = 0; count < 150; count += 1) await queue.in(tx).add(count, { group: 'one' });
    });
    assert.equal((await store.get('sums/0')).valueText, total);
  }
});

async function putSmall(store, count: number): Promise<string[]> {
  const keys = Array.from({ length: count }, (_, at) => `small/${at}`);
  for (let at = 0; at < count; at += 100)
    await store.commit({ success: keys.slice(at, at + 100).map((key) => op.put(key, 'x')) });
  return keys;
}

test('large values that a write does not compare do not count against the compare limit', async () => {
  await using store = await open(':memory:', LONG_TIMEOUT);
  await putSmall(store, 10_001);
  for (let count = 0; count < 30; count += 1) await store.put('large', LARGE);
  // 1,000,100 keys, which is a quarter of the limit.
  await store.commit(writeWith(100, compare.value({ prefix: 'small/' }).notEquals('')));
});

test('the compare limit catches large values compared 16 times each among 500 small ones', async () => {
  await using store = await open(':memory:', LONG_TIMEOUT);
  await putSmall(store, 500);
  const large = Array.from({ length: 210 }, (_, at) => `value/${at}`);
  for (const key of large) await store.put(key, LARGE);
  const ofLarge = large.map((key) => compare.value(key).notEquals(''));
  const compares = Array(16)
    .fill([compare.value({ prefix: 'small/' }).notEquals(''), ...ofLarge])
    .flat();
  // 3,360 compares of large values count as 4,200,000 keys.
  await assert.rejects(store.commit({ success: [op.put('a', ''), ...evaluating(compares)] }), {
    code: 'tooManyOperations',
  });
});

test('transact reports the compare limit in its error', async () => {
  await using store = await open(':memory:', LONG_TIMEOUT);
  await store.put('large', LARGE);
  const conditions = Array(COMPARES_MAX + 1).fill(OF_LARGE);
  await assert.rejects(
    store.transact((tx) => tx.put('a', ''), { if: conditions }),
    REFUSED,
  );
});
