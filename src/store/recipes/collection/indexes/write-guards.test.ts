/** Puts and deletes of a collection that declares no index. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { startMember } from './observed-store.fixture.ts';

const { root, connect } = await startMember();
const Item = z.object({ n: z.number() });
const declared = root.collection('c/', Item, { indexes: { n: { fields: ['n'] } } });

test('a put takes one request without a live index and two with one, also through a new collection object', async () => {
  let requests = 0;
  const store = connect(() => (requests += 1));
  const secondPut = async (view = store) => {
    await view.collection('c/', Item).put('k', { n: 1 });
    requests = 0;
    await view.collection('c/', Item).put('k', { n: 2 });
    return requests;
  };
  assert.equal(await secondPut(), 1);
  await declared.index('n').build();
  assert.deepEqual([await secondPut(), await secondPut(store.namespace('t/'))], [2, 1]);
  await declared.dropIndex('n');
  assert.equal(await secondPut(), 1);
  const later = root.collection('c/', Item, { indexes: { later: { fields: ['n'] } } }).index('later');
  await later.build();
  await store.collection('c/', Item).put('k', { n: 3 });
  assert.equal(await later.count({ where: { n: 3 } }), 1);
});

test('unawaited writes of a key keep their order when they discover a new or dropped index', async () => {
  for (const prepare of [() => declared.index('n').build(), () => declared.dropIndex('n')]) {
    await prepare();
    let requests = 0;
    const slowed = Promise.withResolvers();
    // The fourth request is the read of the first write.
    const items = connect(() => ++requests === 4 && slowed.promise).collection('c/', Item);
    const { revision } = await root.put('start', '');
    const writes = [1, 2, 3].map((n) => items.put('k', { n }));
    for (let step = 0; step < 5; step += 1) await root.put('step', '');
    writes.push(items.put('k', { n: 4 }));
    slowed.resolve();
    await Promise.all(writes);
    const seen = [];
    for await (const { kv } of root.watch('c/k', { revision })) if (seen.push(kv.json().n) === 4) break;
    assert.deepEqual(seen, [1, 2, 3, 4]);
  }
});

test('a put in a transaction conflicts with a new index, but not with another put', async () => {
  const store = connect();
  const runsWith = async (rival) => {
    let runs = 0;
    await store.transact(async (tx) => {
      await store.collection('c/', Item).in(tx).put('k', { n: 1 });
      if (++runs === 1) await rival();
    });
    return runs;
  };
  assert.equal(await runsWith(() => root.put('c/k', '{"n":0}')), 1);
  assert.equal(await runsWith(() => declared.index('n').build()), 2);
  assert.equal(await declared.index('n').count({ where: { n: 1 } }), 1);
});
