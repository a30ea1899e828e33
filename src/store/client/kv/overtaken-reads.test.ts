import assert from 'node:assert/strict';
import { test } from 'node:test';
import { op, open } from '../../../exports/coterie.ts';
import { CoterieLevel } from '../../adapters/abstract-level.ts';
import { getMany } from './get-many.ts';
import { scan } from './scan.ts';

const names = (count: number) => Array.from({ length: count }, (_, n) => `k${String(n).padStart(4, '0')}`);

async function start(t, count: number) {
  const store = await open(':memory:');
  t.after(() => store.close());
  const keys = names(count);
  for (let at = 0; at < count; at += 100)
    await store.commit({ success: keys.slice(at, at + 100).map((key) => op.put(key, 'old')) });
  let compactions = 0;
  const overtake = async () => {
    compactions += 1;
    assert(compactions < 200, 'the read makes no progress');
    await store.compact((await store.put('other', '')).revision);
  };
  return { store, keys, overtake };
}

for (const order of ['ascend', 'descend']) {
  test(`an iteration survives compactions if its remaining keys are unchanged: ${order}`, async (t) => {
    const { store, keys, overtake } = await start(t, 20);
    const expected = order === 'ascend' ? keys : keys.toReversed();
    for (const limit of [15, undefined]) {
      const seen = [];
      for await (const { keyText } of store.range({ prefix: 'k' }, { pageSize: 2, order, limit })) {
        seen.push(keyText);
        await store.put(keyText, 'new');
        await overtake();
      }
      assert.deepEqual(seen, expected.slice(0, limit));
    }
  });
}

for (const [what, writes] of [
  ['changed', [op.put('k0009', 'new')]],
  ['deleted', [op.delete('k0002')]],
  ['replaced by another', [op.delete('k0002'), op.put('k9', '')]],
]) {
  test(`an iteration yields nothing of a later revision if a key was ${what}`, async (t) => {
    const { store, overtake } = await start(t, 10);
    const iterator = store.range({ prefix: 'k' }, { pageSize: 1 })[Symbol.asyncIterator]();
    await iterator.next();
    await store.commit({ success: writes });
    await overtake();
    await assert.rejects(iterator.next(), { code: 'compacted' });
  });
}

test('a scan continues through compactions and concurrent changes', async (t) => {
  const { store, keys, overtake } = await start(t, 10);
  for (const order of ['ascend', 'descend']) {
    const seen = [];
    for await (const { keyText } of scan(store, { prefix: 'k' }, { pageSize: 2, order, limit: 9 })) {
      seen.push(keyText);
      await store.commit({ success: keys.map((key) => op.put(key, 'new')) });
      await overtake();
    }
    assert.deepEqual(seen, (order === 'ascend' ? keys : keys.toReversed()).slice(0, 9));
  }
});

test('listing the jobs of a queue survives compactions', async (t) => {
  const { store, overtake } = await start(t, 0);
  const queue = store.queue('q');
  const ids = [];
  for (let n = 0; n < 20; n += 1) ids.push(await queue.add(n));
  const listed = [];
  for await (const { id } of queue.list('waiting')) {
    if (listed.push(id) > 1) continue;
    await queue.cancel(ids.pop());
    await overtake();
  }
  assert.deepEqual(listed, ids);
});

test('many keys are read although a compaction follows every request', async (t) => {
  const { store, keys, overtake } = await start(t, 300);
  const sendRead = store.sendRead.bind(store);
  t.mock.method(store, 'sendRead', (...given) => sendRead(...given).finally(overtake));
  const found = await store.getMany(['missing', ...names(2_000)]);
  assert.deepEqual(
    found.map((kv) => kv?.keyText ?? null),
    [null, ...keys, ...Array(1_700).fill(null)],
  );
  await using db = new CoterieLevel(store, { prefix: 'k' });
  assert.deepEqual(await db.getMany(['0001', 'x']), ['old', undefined]);
});

test('after a compaction, keys that exceed one request are reread in batches', async (t) => {
  const { store, overtake } = await start(t, 1);
  const sendRead = store.sendRead.bind(store);
  t.mock.method(store, 'sendRead', (...given) => sendRead(...given).finally(overtake), { times: 1 });
  const keys = names(200);
  const refusing = {
    sendRead: (txn, options) =>
      store.sendRead(
        txn.success[0].type === 'txn' ? { ...txn, success: names(129).map((key) => op.get(key)) } : txn,
        options,
      ),
  };
  assert.equal((await getMany(refusing, keys, {})).length, 200);
});

test('a transaction survives a compaction after each read, and still sees one snapshot', async (t) => {
  const { store, overtake } = await start(t, 2);
  const seen = [];
  await store.transact(async (tx) => {
    const first = await tx.get('k0000');
    if (first?.valueText === 'old')
      await store.outsideTransaction(() => store.commit({ success: names(2).map((key) => op.put(key, 'new')) }));
    await store.outsideTransaction(overtake);
    const missing = await tx.get('missing');
    await store.outsideTransaction(overtake);
    seen.push([first?.valueText, missing, (await tx.get('k0001'))?.valueText]);
  });
  assert.deepEqual(seen, [['new', null, 'new']]);
});
